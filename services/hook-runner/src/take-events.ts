import { type Bus, type Delivery, DONE, type Verdict } from '@colonnade/bus';
import {
  type CloudEvent,
  type ConsumerDefinition,
  decode,
  LIMITS,
  touchesConsumer,
  zServiceEvent,
} from '@colonnade/contracts';
import { inSpan } from '@colonnade/service-kit/spans';
import { forEachAtOnce } from './for-each.ts';
import { causeOf, EVERYBODY, goneBy, touchedBy } from './generation/touch.ts';
import type { PlannedRun } from './plan-run.ts';
import type { HookEventName } from './run/hook-events.ts';
import type { Runner } from './runner.ts';
import type { MinionName, Touch } from './store/touches.ts';
import type { Telemetry } from './telemetry.ts';

/** A stream of events, and how to turn them into hook runs. */
export type EventSource = {
  consumer: ConsumerDefinition;
  /** See `planRun`. */
  plan: (event: CloudEvent, payload: Uint8Array) => PlannedRun | undefined;
  /** @throws ColonnadeError if this kind of event is not allowed on the subject */
  check?: (event: CloudEvent, subject: string) => void;
  /** While this returns false, events are acknowledged in large batches without being parsed. */
  hasHooks?: () => Promise<boolean>;
  /**
   * Returns the hook folder for a subject, if the subject alone determines it. If that folder has no hooks, the message
   * is acknowledged without being parsed.
   */
  hooksOf?: (subject: string) => HookEventName | undefined;
  /** Called once the hooks for a minion's deletion have finished. */
  noteGone?: (minion: MinionName) => void;
  /** Called on every delivery of an event whose hooks failed. The event is then acknowledged. */
  noteFailed?: (planned: PlannedRun, delivery: Delivery) => void;
};

type Task = { index: number; planned: PlannedRun; delivery: Delivery };

type ParsedDelivery = {
  delivery: Delivery;
  /** Undefined if the message cannot be parsed. */
  event: CloudEvent | undefined;
  /** Why the message is rejected: it is unreadable, or its publisher is not allowed to send it. */
  fault: unknown;
};

const LATER: Verdict = { kind: 'later', delayMs: 500 };
const WAIT_MS = 5000;
const IDLE_SPACING_MS = 50;
/** The delay after a batch of at least `FLOOD` events that have no hooks. */
const FLOOD_SPACING_MS = 200;
const FLOOD = 8;

/**
 * Consumes events and runs their hooks until `stop.taking` is aborted. Events with the same subject run in order, and
 * up to `concurrency` subjects run at once. An event is acknowledged once its run's result has been stored and copied.
 * After a batch without hooks, the next pull waits briefly so that events can accumulate.
 */
export function takeEvents(
  bus: Pick<Bus, 'consume'>,
  from: EventSource,
  runner: Runner,
  concurrency: number,
  telemetry: Telemetry,
  stop: { taking: AbortSignal; hooks: AbortSignal },
): Promise<void> {
  let [isIdle, lastCount] = [false, 0];
  const idleSpacingMs = () => (lastCount >= FLOOD ? FLOOD_SPACING_MS : IDLE_SPACING_MS);
  return bus.consume(
    from.consumer,
    {
      pull: () => ({
        maxMessages: isIdle ? from.consumer.maxAckPending : 2 * concurrency,
        maxBytes: 2 * concurrency * LIMITS.natsPayloadBytes,
        waitMs: WAIT_MS,
        fillMs: 0,
        spacingMs: isIdle ? idleSpacingMs() : 0,
      }),
      confirm: false,
      handle: async (batch) => {
        lastCount = batch.length;
        if ((await from.hasHooks?.()) === false) {
          isIdle = true;
          telemetry.taken('no hooks', batch.length);
          return batch.map(() => DONE);
        }
        const verdicts = batch.map((): Verdict => DONE);
        const { taken, queues } = await planBatch(batch, verdicts, from, runner, telemetry);
        isIdle = queues.length === 0;
        await forEachAtOnce(queues, concurrency, (queue) =>
          runQueue(queue, verdicts, from, runner, telemetry, stop.hooks),
        );
        if (!isIdle) await runner.copied();
        return verdicts.map((verdict, index) =>
          verdict.kind === 'done' ? (noteGone(taken.get(index)?.event, from) ?? verdict) : verdict,
        );
      },
      onFailure: telemetry.failed,
    },
    stop.taking,
  );
}

/** Parses and checks a message without throwing. */
function readDelivery(delivery: Delivery, check: EventSource['check']): ParsedDelivery {
  let event: CloudEvent | undefined;
  try {
    event = decode(zServiceEvent, delivery.payload);
    check?.(event, delivery.subject);
    return { delivery, event, fault: undefined };
  } catch (fault) {
    return { delivery, event, fault };
  }
}

/**
 * Plans the runs for a batch, listing each hook folder only once.
 * @returns the messages that had to be parsed, and those with hooks to run, grouped into one queue per subject
 */
async function planBatch(
  batch: readonly Delivery[],
  verdicts: Verdict[],
  from: EventSource,
  runner: Runner,
  telemetry: Telemetry,
): Promise<{ taken: Map<number, ParsedDelivery>; queues: Task[][] }> {
  const hasHooks = new Map<HookEventName, boolean>();
  const passesWithoutHooks = async (event: HookEventName): Promise<boolean> => {
    if (!hasHooks.has(event)) hasHooks.set(event, await runner.hasHooks(event));
    if (hasHooks.get(event)) return false;
    telemetry.hadNoHooks(event);
    telemetry.taken('no hooks');
    return true;
  };
  const taken = new Map<number, ParsedDelivery>();
  const bySubject = new Map<string, Task[]>();
  for (const [index, delivery] of batch.entries()) {
    const only = from.hooksOf?.(delivery.subject);
    if (only !== undefined && (await passesWithoutHooks(only))) continue;
    const one = readDelivery(delivery, from.check);
    taken.set(index, one);
    const planned = plan(one, from, telemetry, (verdict) => {
      verdicts[index] = verdict;
    });
    if (planned === undefined) continue;
    // A rejected inventory is written to a file even if there are no hooks.
    if (planned.inventory === undefined && (await passesWithoutHooks(planned.event))) continue;
    const queue = bySubject.get(planned.subject) ?? [];
    bySubject.set(planned.subject, [...queue, { index, planned, delivery }]);
  }
  return { taken, queues: [...bySubject.values()] };
}

/**
 * Marks a minion as gone, so that the next generation removes its folder. Deletion hooks need that folder, so they must
 * run first.
 * @returns a retry verdict if this could not be recorded
 */
function noteGone(event: CloudEvent | undefined, { noteGone: note }: EventSource): Verdict | undefined {
  const gone = event === undefined ? undefined : goneBy(event);
  if (gone === undefined || note === undefined) return undefined;
  try {
    note({ master: gone.master, id: gone.id });
    return undefined;
  } catch (error) {
    return { kind: 'retry', error };
  }
}

/** Retrying cannot fix an unreadable event, so it is skipped and an error is logged. */
function plan(
  { delivery, event, fault }: ParsedDelivery,
  from: EventSource,
  telemetry: Telemetry,
  answer: (verdict: Verdict) => void,
): PlannedRun | undefined {
  try {
    if (event === undefined || fault !== undefined) throw fault;
    return from.plan(event, delivery.payload);
  } catch (error) {
    answer({ kind: 'poison', publishDeadLetter: async () => telemetry.unreadable(delivery.seq, error) });
    return undefined;
  }
}

/** Runs one subject's events in order. If one has to be retried, the rest are postponed too. */
async function runQueue(
  queue: readonly Task[],
  verdicts: Verdict[],
  { noteFailed }: EventSource,
  runner: Runner,
  telemetry: Telemetry,
  signal: AbortSignal,
): Promise<void> {
  let failed = false;
  for (const { index, planned, delivery } of queue) {
    if (failed || signal.aborted) {
      verdicts[index] = LATER;
      continue;
    }
    try {
      const known = runner.ended(planned.id);
      const result =
        known ??
        (await inSpan(
          `hooks ${planned.event}`,
          { kind: 'consumer', traceparent: undefined, ...delivery.trace },
          () => runner.run(planned, false, signal),
        ));
      if (result.status === 'error') noteFailed?.(planned, delivery);
      if (known !== undefined) telemetry.taken('known');
      else telemetry.taken(result.results.length === 0 ? 'no hooks' : 'run');
    } catch (error) {
      failed = true;
      verdicts[index] = { kind: 'retry', error };
    }
  }
}

/**
 * Records which minions each event touches, until `signal` is aborted. It doesn't wait for the events' hooks, which can
 * be slow. Recording is idempotent, so events are acknowledged right afterward. Each batch is recorded in one write,
 * because an import touches thousands of minions.
 * @param spacingMs the minimum time between partial batches, since each batch costs an fsync
 */
export function takeTouches(
  bus: Pick<Bus, 'consume'>,
  check: EventSource['check'],
  note: (touched: readonly Touch[]) => void,
  telemetry: Pick<Telemetry, 'failed'>,
  signal: AbortSignal,
  spacingMs = 0,
): Promise<void> {
  const noteAll = async (batch: readonly ParsedDelivery[]): Promise<Verdict> => {
    try {
      const touched = batch.flatMap(touchedOf);
      if (touched.length === 0) return DONE;
      const trace = batch.find((one) => touchedOf(one).length > 0)?.delivery.trace;
      await inSpan('note changes', { kind: 'consumer', traceparent: undefined, ...trace }, async () =>
        note(touched),
      );
      return DONE;
    } catch (error) {
      return { kind: 'retry', error };
    }
  };
  const pull = {
    maxMessages: touchesConsumer.maxAckPending,
    maxBytes: 8 * LIMITS.natsPayloadBytes,
    waitMs: WAIT_MS,
    fillMs: 0,
    spacingMs,
  };
  return bus.consume(
    touchesConsumer,
    {
      pull: () => pull,
      confirm: false,
      handle: async (batch) => {
        const verdict = await noteAll(batch.map((delivery) => readDelivery(delivery, check)));
        return batch.map(() => verdict);
      },
      onFailure: telemetry.failed,
    },
    signal,
  );
}

/**
 * Returns the minions that an event touches: none if its publisher was not allowed to send it, and all if it is
 * unreadable.
 */
function touchedOf({ event, fault }: ParsedDelivery): readonly Touch[] {
  if (event === undefined) return EVERYBODY;
  return fault === undefined ? touchedBy(event).map((one) => ({ ...one, cause: causeOf(event) })) : [];
}
