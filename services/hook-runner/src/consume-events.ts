import { type Bus, type Delivery, DONE_VERDICT, type MessageTask, type MessageVerdict } from '@colonnade/bus';
import {
  affectedMinionsConsumer,
  type CloudEvent,
  type ConsumerDefinition,
  decode,
  LIMITS,
  zServiceEvent,
} from '@colonnade/contracts';
import { withSpan } from '@colonnade/service-kit/spans';
import {
  ALL_MINIONS,
  describeChangeCause,
  findRemovedMinion,
  listTargetsTouchedByEvent,
} from './generation/touch.ts';
import { createVolatileGrainDetector } from './generation/volatile-grains.ts';
import type { PlannedRun } from './plan-run.ts';
import type { HookEventName } from './run/hook-events.ts';
import type { Runner } from './runner.ts';
import type { MinionName, TouchedTarget } from './store/touched-targets.ts';
import type { Telemetry } from './telemetry.ts';

/** A stream of events, and how to turn them into hook runs. */
export type HookEventSource = {
  consumer: ConsumerDefinition;
  /** See `planRun`. */
  plan: (event: CloudEvent, payload: Uint8Array) => PlannedRun | undefined;
  /** @throws ColonnadeError if this kind of event is not allowed on the subject */
  check?: (event: CloudEvent, subject: string) => void;
  /** See `Runner`. Events that fail the test are acknowledged without being parsed. */
  readFilter?: Runner['readFilter'];
  /**
   * Returns the hook folder for a subject, if the subject alone determines it. If that folder has no hooks, the message
   * is acknowledged without being parsed.
   */
  findHookEvent?: (subject: string) => HookEventName | undefined;
  /** Called once the hooks for a minion's deletion have finished. */
  onMinionRemoved?: (minion: MinionName) => void;
  /** Called on every delivery of an event whose hooks failed. The event is then acknowledged. */
  onHooksFailed?: (planned: PlannedRun, delivery: Delivery) => void;
};

type Deps = { source: HookEventSource; runner: Runner; telemetry: Telemetry; signal: AbortSignal };

type ParsedDelivery = {
  delivery: Delivery;
  /** Undefined if the message cannot be parsed. */
  event: CloudEvent | undefined;
  /** Why the message is rejected: it is unreadable, or its publisher is not allowed to send it. */
  rejection: unknown;
};

const WAIT_MS = 5000;
const IDLE_SPACING_MS = 50;
/** The delay after a batch of at least `FLOOD_BATCH_SIZE` events that have no hooks. */
const FLOOD_SPACING_MS = 200;
const FLOOD_BATCH_SIZE = 8;

/**
 * Consumes events and runs their hooks until `stop.intake` is aborted. Events with the same subject run in order, and
 * up to `getConcurrency()` subjects run at once, shared equally among their sources. An event is acknowledged once its
 * run's result has been stored and copied. After a batch without hooks, the next pull waits briefly so that events can
 * accumulate.
 */
export function consumeEvents(
  bus: Pick<Bus, 'consumeWindow'>,
  source: HookEventSource,
  runner: Runner,
  getConcurrency: () => number,
  telemetry: Telemetry,
  stop: { intake: AbortSignal; hooks: AbortSignal },
): Promise<void> {
  let spacingMs = 0;
  const plan = async (batch: readonly Delivery[]): Promise<MessageTask[]> => {
    const tasks = await planBatch(batch, { source, runner, telemetry, signal: stop.hooks });
    if (tasks.some(({ ordered }) => ordered !== undefined)) spacingMs = 0;
    else spacingMs = batch.length >= FLOOD_BATCH_SIZE ? FLOOD_SPACING_MS : IDLE_SPACING_MS;
    return tasks;
  };
  const options = { plan, getConcurrency, spacingMs: () => spacingMs, onFailure: telemetry.eventFailed };
  return bus.consumeWindow(source.consumer, options, stop.intake);
}

/** Parses and checks a message without throwing. */
function readDelivery(delivery: Delivery, check: HookEventSource['check']): ParsedDelivery {
  let event: CloudEvent | undefined;
  try {
    event = decode(zServiceEvent, delivery.payload);
    check?.(event, delivery.subject);
    return { delivery, event, rejection: undefined };
  } catch (error) {
    return { delivery, event, rejection: error };
  }
}

/** Plans a task for each message, listing each hook folder only once. */
async function planBatch(batch: readonly Delivery[], deps: Deps): Promise<MessageTask[]> {
  const { source, runner, telemetry } = deps;
  const isWanted = await source.readFilter?.();
  const hasHooks = new Map<HookEventName, boolean>();
  const skipIfNoHooks = async (event: HookEventName): Promise<boolean> => {
    if (isWanted !== undefined) return false;
    if (!hasHooks.has(event)) hasHooks.set(event, await runner.hasHooks(event));
    if (hasHooks.get(event)) return false;
    telemetry.hadNoHooks(event);
    telemetry.eventConsumed('no hooks');
    return true;
  };
  const planTask = async (delivery: Delivery): Promise<MessageTask> => {
    if (isWanted?.(delivery.subject) === false) {
      telemetry.eventConsumed('no hooks');
      return {};
    }
    const hookEvent = source.findHookEvent?.(delivery.subject);
    if (hookEvent !== undefined && (await skipIfNoHooks(hookEvent))) return {};
    const { event, planned } = planDelivery(delivery, deps) ?? {};
    if (event === undefined) return {};
    // A rejected inventory is written to a file even if there are no hooks.
    if (planned === undefined || (planned.inventory === undefined && (await skipIfNoHooks(planned.event))))
      return { finish: async () => notifyMinionRemoved(event, source) };
    return {
      ordered: { lane: planned.subject, group: event.source, run: () => runEvent(planned, delivery, deps) },
      finish: () => runner.waitUntilCopied().then(() => notifyMinionRemoved(event, source)),
    };
  };
  return await Array.fromAsync(batch, planTask);
}

/**
 * Marks a minion as gone, so that the next generation removes its folder. Deletion hooks need that folder, so they must
 * run first.
 */
function notifyMinionRemoved(event: CloudEvent, source: HookEventSource): void {
  const removed = findRemovedMinion(event);
  if (removed !== undefined) source.onMinionRemoved?.({ master: removed.master, id: removed.id });
}

/** Retrying cannot fix an unreadable event, so it is skipped and an error is logged. */
function planDelivery(
  delivery: Delivery,
  { source, telemetry }: Deps,
): { event: CloudEvent; planned: PlannedRun | undefined } | undefined {
  const { event, rejection } = readDelivery(delivery, source.check);
  try {
    if (event === undefined || rejection !== undefined) throw rejection;
    return { event, planned: source.plan(event, delivery.payload) };
  } catch (error) {
    telemetry.eventUnreadable(delivery.seq, error);
    return undefined;
  }
}

async function runEvent(planned: PlannedRun, delivery: Delivery, deps: Deps): Promise<void> {
  const { source, runner, telemetry, signal } = deps;
  const finishedRun = runner.findFinished(planned.id);
  const span = { kind: 'consumer', traceparent: undefined, ...delivery.trace } as const;
  const result =
    finishedRun ?? (await withSpan(`hooks ${planned.event}`, span, () => runner.run(planned, false, signal)));
  if (result.status === 'error') source.onHooksFailed?.(planned, delivery);
  if (finishedRun !== undefined) telemetry.eventConsumed('known');
  else telemetry.eventConsumed(result.results.length === 0 ? 'no hooks' : 'run');
}

/**
 * Records which minions each event touches, until `signal` is aborted. It doesn't wait for the events' hooks, which can
 * be slow. Recording is idempotent, so events are acknowledged right afterward. Each batch is recorded in one write,
 * because an import touches thousands of minions.
 * @param recordTouched may return a promise, which the acknowledgement waits for
 * @param spacingMs the minimum time between partial batches, since each batch costs an fsync
 */
export function recordMinionsTouchedByEvents(
  bus: Pick<Bus, 'consume'>,
  check: HookEventSource['check'],
  recordTouched: (touched: readonly TouchedTarget[]) => unknown,
  telemetry: Pick<Telemetry, 'eventFailed'>,
  signal: AbortSignal,
  spacingMs = 0,
): Promise<void> {
  const isVolatile = createVolatileGrainDetector();
  const listMarkedTouches = (parsed: ParsedDelivery): readonly TouchedTarget[] =>
    parsed.event && parsed.rejection === undefined && isVolatile(parsed.event)
      ? listTouches(parsed).map((touch) => ({ ...touch, isVolatile: true }))
      : listTouches(parsed);
  const recordBatch = async (batch: readonly ParsedDelivery[]): Promise<MessageVerdict> => {
    try {
      const touched = batch.flatMap(listMarkedTouches);
      if (touched.length === 0) return DONE_VERDICT;
      const trace = batch.find((parsed) => listTouches(parsed).length > 0)?.delivery.trace;
      await withSpan('note changes', { kind: 'consumer', traceparent: undefined, ...trace }, async () =>
        recordTouched(touched),
      );
      return DONE_VERDICT;
    } catch (error) {
      return { kind: 'retry', error };
    }
  };
  const pull = {
    maxMessages: affectedMinionsConsumer.maxAckPending,
    maxBytes: 8 * LIMITS.natsPayloadBytes,
    waitMs: WAIT_MS,
    fillMs: 0,
    spacingMs,
  };
  return bus.consume(
    affectedMinionsConsumer,
    {
      pull: () => pull,
      confirm: false,
      handle: async (batch) => {
        const verdict = await recordBatch(batch.map((delivery) => readDelivery(delivery, check)));
        return batch.map(() => verdict);
      },
      onFailure: telemetry.eventFailed,
    },
    signal,
  );
}

/**
 * Returns the minions that an event touches: none if its publisher was not allowed to send it, and all if it is
 * unreadable.
 */
function listTouches({ event, rejection }: ParsedDelivery): readonly TouchedTarget[] {
  if (event === undefined) return ALL_MINIONS;
  return rejection === undefined
    ? listTargetsTouchedByEvent(event).map((touched) => ({ ...touched, cause: describeChangeCause(event) }))
    : [];
}
