import type { Bus, Delivery, PullOptions, Verdict } from '@colonnade/bus';
import { type ConsumerDefinition, toColonnadeError } from '@colonnade/contracts';
import type { Job } from '@colonnade/service-kit/jobs';
import type { Telemetry } from '../telemetry.ts';

/**
 * One place audit events go to, as Kubernetes' audit backends (ProcessEvents, Run, Shutdown, String). Each has its own durable consumer, so that
 * none waits for another. A third backend is one more file that makes one of these.
 */
export type Backend = {
  readonly name: string;
  readonly consumer: ConsumerDefinition;
  /** How much it takes at once; asked before each batch. */
  batch(): PullOptions;
  /** Becomes ready: takes locks, opens files. Resolves when events may come, or at the signal. */
  run(signal: AbortSignal): Promise<void>;
  /** After `run`: aborted when it has lost what it needs to take events; then `run` is called again. */
  turn?(): AbortSignal;
  /** Takes a batch in the order of the stream: one verdict for each message. A throw means that all come again. */
  process(batch: readonly Delivery[], signal: AbortSignal): Promise<readonly Verdict[]>;
  /** Flushes what is under way and lets go of everything. */
  shutdown(): Promise<void>;
  /** @throws Error with what keeps it from taking events */
  check(): void;
};

/** A backend that has failed to start so often in a row is reported as failing. */
const FAILING_AFTER = 3;

/** The round of a backend's job: it starts the backend, and feeds it until the job stops or the backend loses its turn. */
export function feedBackend(
  backend: Backend,
  bus: Bus,
  telemetry: Telemetry,
): Pick<Job, 'run' | 'countFailure' | 'logFailure'> {
  const { name, turn } = backend;
  let failedStarts = 0;
  return {
    async run({ signal }) {
      await backend.run(signal);
      if (signal.aborted) return;
      if (failedStarts >= FAILING_AFTER) telemetry.backendWorks(name);
      failedStarts = 0;
      await bus.consume(
        backend.consumer,
        {
          pull: () => backend.batch(),
          confirm: true,
          handle: (deliveries, stopping) => backend.process(deliveries, stopping),
          onFailure(error, attempt) {
            telemetry.countBatchFailure(name, error);
            telemetry.batchFailed(name, error, attempt);
          },
        },
        turn === undefined ? signal : AbortSignal.any([signal, turn()]),
      );
    },
    countFailure(error) {
      failedStarts += 1;
      telemetry.countBatchFailure(name, toColonnadeError(error));
      if (failedStarts === FAILING_AFTER) telemetry.backendFailing(name, error);
    },
    logFailure: (error) => telemetry.batchFailed(name, toColonnadeError(error), failedStarts),
  };
}
