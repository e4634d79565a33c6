import type { Bus, Delivery, MessageVerdict, PullOptions } from '@colonnade/bus';
import { type ConsumerDefinition, toColonnadeError } from '@colonnade/contracts';
import type { Job } from '@colonnade/service-kit/jobs';
import type { Telemetry } from '../telemetry.ts';

/**
 * A destination for audit events, modeled on Kubernetes audit backends (ProcessEvents, Run, Shutdown, String). Each has
 * its own durable consumer, so that no backend waits for another.
 */
export type SinkBackend = {
  readonly name: string;
  readonly consumer: ConsumerDefinition;
  /** Returns the limits for the next batch. Called before each pull. */
  getPullOptions(): PullOptions;
  /**
   * Prepares the backend, for example by taking locks and opening files. Resolves when it is ready for events, or when
   * the signal aborts.
   */
  run(signal: AbortSignal): Promise<void>;
  /**
   * Returns a signal that aborts when the backend can no longer accept events, after which `run` is called again. Only
   * valid once `run` has resolved.
   */
  getLostSignal?(): AbortSignal;
  /**
   * Processes a batch in stream order and returns a verdict for each message. If it throws, the whole batch is
   * redelivered.
   */
  process(batch: readonly Delivery[], signal: AbortSignal): Promise<readonly MessageVerdict[]>;
  /** Flushes pending work and releases all resources. */
  shutdown(): Promise<void>;
  /** @throws Error explaining why the backend cannot accept events */
  check(): void;
};

/** A backend is reported as failing after this many consecutive failures to start. */
const FAILED_STARTS_THRESHOLD = 3;

/**
 * Builds the job that starts a backend and feeds it events, until the job stops or the signal from `getLostSignal`
 * aborts.
 */
export function createBackendJob(
  backend: SinkBackend,
  bus: Bus,
  telemetry: Telemetry,
): Pick<Job, 'run' | 'countFailure' | 'logFailure'> {
  const { name, getLostSignal } = backend;
  let failedStarts = 0;
  return {
    async run({ signal }) {
      await backend.run(signal);
      if (signal.aborted) return;
      if (failedStarts >= FAILED_STARTS_THRESHOLD) telemetry.backendRecovered(name);
      failedStarts = 0;
      await bus.consume(
        backend.consumer,
        {
          pull: () => backend.getPullOptions(),
          confirm: true,
          handle: (deliveries, stopping) => backend.process(deliveries, stopping),
          onFailure(error, attempt) {
            telemetry.countBatchFailure(name, error);
            telemetry.batchFailed(name, error, attempt);
          },
        },
        getLostSignal === undefined ? signal : AbortSignal.any([signal, getLostSignal()]),
      );
    },
    countFailure(error) {
      failedStarts += 1;
      telemetry.countBatchFailure(name, toColonnadeError(error));
      if (failedStarts === FAILED_STARTS_THRESHOLD) telemetry.backendFailing(name, error);
    },
    logFailure: (error) => telemetry.batchFailed(name, toColonnadeError(error), failedStarts),
  };
}
