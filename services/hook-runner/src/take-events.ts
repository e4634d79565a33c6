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
import { causeOf, EVERYBODY, goneBy, touchedBy } from './generation/touch.ts';
import type { PlannedRun } from './plan-run.ts';
import type { Runner } from './runner.ts';
import type { MinionName, Touch } from './store/touches.ts';
import type { Telemetry } from './telemetry.ts';

/** A stream of events, and what its events are for. */
export type EventSource = {
  consumer: ConsumerDefinition;
  /** As `planRun`. */
  plan: (event: CloudEvent) => PlannedRun | undefined;
  /** @throws ColonnadeError when whoever published it on this subject may not have told such an event */
  check?: (event: CloudEvent, subject: string) => void;
  /** While it says no, events are acknowledged unread, in large batches. */
  hasHooks?: () => Promise<boolean>;
  /** Told of a minion that is gone, when the hooks of that have ended. */
  noteGone?: (minion: MinionName) => void;
  /** Told of an event whose hooks failed, each time it is delivered; then it is acknowledged. */
  noteFailed?: (planned: PlannedRun, delivery: Delivery) => void;
};

type Task = { index: number; planned: PlannedRun; delivery: Delivery };

/** A message as it was read, once. */
type Taken = {
  delivery: Delivery;
  /** Undefined: it cannot be read. */
  event: CloudEvent | undefined;
  /** Why it is not taken: it cannot be read, or its publisher may not tell it. */
  fault: unknown;
};

const LATER: Verdict = { kind: 'later', delayMs: 500 };
const WAIT_MS = 5000;
const IDLE_FILL_MS = 50;

/**
 * Takes events from the stream and runs their hooks, until the signal. What is about one subject keeps its order; of the
 * rest, `concurrency` run at once. An event is acknowledged when its run is written down as ended.
 */
export function takeEvents(
  bus: Pick<Bus, 'consume'>,
  from: EventSource,
  runner: Runner,
  concurrency: number,
  telemetry: Telemetry,
  stop: { taking: AbortSignal; hooks: AbortSignal },
): Promise<void> {
  let isIdle = false;
  return bus.consume(
    from.consumer,
    {
      pull: () => ({
        maxMessages: isIdle ? from.consumer.maxAckPending : 2 * concurrency,
        maxBytes: 2 * concurrency * LIMITS.natsPayloadBytes,
        waitMs: WAIT_MS,
        fillMs: isIdle ? IDLE_FILL_MS : 0,
      }),
      confirm: false,
      handle: async (batch) => {
        isIdle = (await from.hasHooks?.()) === false;
        if (isIdle) {
          telemetry.taken('no hooks', batch.length);
          return batch.map(() => DONE);
        }
        const taken = batch.map((delivery) => readDelivery(delivery, from.check));
        const verdicts = await handleBatch(taken, from, runner, concurrency, telemetry, stop.hooks);
        return taken.map((one, i) => {
          const verdict = verdicts[i] as Verdict;
          return verdict.kind === 'done' ? (noteGone(one, from) ?? verdict) : verdict;
        });
      },
      onFailure: telemetry.failed,
    },
    stop.taking,
  );
}

/** Reads a message; never throws. */
function readDelivery(delivery: Delivery, check: EventSource['check']): Taken {
  let event: CloudEvent | undefined;
  try {
    event = decode(zServiceEvent, delivery.payload);
    check?.(event, delivery.subject);
    return { delivery, event, fault: undefined };
  } catch (fault) {
    return { delivery, event, fault };
  }
}

async function handleBatch(
  batch: readonly Taken[],
  from: EventSource,
  runner: Runner,
  concurrency: number,
  telemetry: Telemetry,
  signal: AbortSignal,
): Promise<readonly Verdict[]> {
  const verdicts = batch.map((): Verdict => DONE);
  const bySubject = new Map<string, Task[]>();
  for (const [index, one] of batch.entries()) {
    const planned = plan(one, from, telemetry, (verdict) => {
      verdicts[index] = verdict;
    });
    if (planned === undefined) continue;
    const queue = bySubject.get(planned.subject) ?? [];
    bySubject.set(planned.subject, [...queue, { index, planned, delivery: one.delivery }]);
  }
  const queues = [...bySubject.values()];
  const work = async () => {
    for (let queue = queues.shift(); queue !== undefined; queue = queues.shift()) {
      await runQueue(queue, verdicts, from, runner, telemetry, signal);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, work));
  return verdicts;
}

/**
 * The hooks of a deletion are told of the minion's folder, which goes with the next generation: they come first.
 * @returns undefined: it is noted, or there is nothing to note
 */
function noteGone({ event }: Taken, { noteGone: note }: EventSource): Verdict | undefined {
  const gone = event === undefined ? undefined : goneBy(event);
  if (gone === undefined || note === undefined) return undefined;
  try {
    note({ master: gone.master, id: gone.id });
    return undefined;
  } catch (error) {
    return { kind: 'retry', error };
  }
}

/** An event that cannot be read can never be: it is left out, with an error in the log. */
function plan(
  { delivery, event, fault }: Taken,
  from: EventSource,
  telemetry: Telemetry,
  answer: (verdict: Verdict) => void,
): PlannedRun | undefined {
  try {
    if (event === undefined || fault !== undefined) throw fault;
    return from.plan(event);
  } catch (error) {
    answer({ kind: 'poison', publishDeadLetter: async () => telemetry.unreadable(delivery.seq, error) });
    return undefined;
  }
}

/** An event that has to come again holds up those about the same subject that came with it. */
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
        (await inSpan(`hooks ${planned.event}`, { kind: 'consumer', traceparent: delivery.traceparent }, () =>
          runner.run(planned, false, signal),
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

const AT_ONCE = 64;

/**
 * Notes whom events touch, until the signal: beside their hooks, which may take their time. What is noted twice does no harm, so it is
 * acknowledged when it is noted. A batch is noted at once: those of an import touch thousands.
 */
export function takeTouches(
  bus: Pick<Bus, 'consume'>,
  check: EventSource['check'],
  note: (touched: readonly Touch[]) => void,
  telemetry: Pick<Telemetry, 'failed'>,
  signal: AbortSignal,
): Promise<void> {
  const noteAll = async (batch: readonly Taken[]): Promise<Verdict> => {
    try {
      const touched = batch.flatMap(touchedOf);
      if (touched.length === 0) return DONE;
      const traceparent = batch.find((one) => touchedOf(one).length > 0)?.delivery.traceparent;
      await inSpan('note changes', { kind: 'consumer', traceparent }, async () => note(touched));
      return DONE;
    } catch (error) {
      return { kind: 'retry', error };
    }
  };
  const pull = { maxMessages: AT_ONCE, maxBytes: 8 * LIMITS.natsPayloadBytes, waitMs: WAIT_MS, fillMs: 0 };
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

/** An event that its publisher may not have told touches nobody; one that cannot be read may have been about anybody. */
function touchedOf({ event, fault }: Taken): readonly Touch[] {
  if (event === undefined) return EVERYBODY;
  return fault === undefined ? touchedBy(event).map((one) => ({ ...one, cause: causeOf(event) })) : [];
}
