import type { EventLevelFilter, LogFileNames } from '@colonnade/audit-log';
import { type Bus, type Delivery, DONE_VERDICT, type MessageVerdict } from '@colonnade/bus';
import { auditFileConsumer, type ConsumerDefinition } from '@colonnade/contracts';
import type { PublishDeadLetter } from '../dead-letters.ts';
import type { Telemetry } from '../telemetry.ts';
import type { LogFormat } from './line-format.ts';
import type { LogOperationQueue } from './log-operation-queue.ts';
import { buildGapEntry } from './open-log.ts';
import {
  type BatchPlan,
  createDuplicateDetector,
  findLostRange,
  planBatch,
  type SequenceHole,
} from './plan.ts';
import { createStoredTimesReader, findReusedSequence } from './sequence-reuse.ts';
import type { LogWriter } from './writer.ts';

export type BatchWriterOptions = {
  format: LogFormat;
  filter?: EventLevelFilter | undefined;
  /** The sequence number up to which an operator has accepted missing records. */
  acceptGapTo: number;
};

type Deps = {
  bus: Pick<Bus, 'readConsumerState'>;
  consumer?: ConsumerDefinition;
  names: LogFileNames;
  publishDeadLetter: PublishDeadLetter;
  persister: LogOperationQueue;
  telemetry: Telemetry;
};

const BACKEND_NAME = 'file';
/** Messages after a hole are held, because the server would redeliver them out of order, which makes new holes. */
const HOLD_VERDICT: MessageVerdict = { kind: 'hold' };
/**
 * How long to wait before treating a hole as a loss. Messages held by a dead writer would have been redelivered by
 * then.
 */
const HOLE_WAIT_MS = 4 * auditFileConsumer.ackWaitMs;

/** Creates a function that writes one batch to the log and returns a verdict for each message. */
export function createBatchWriter(options: BatchWriterOptions, deps: Deps) {
  const { bus, publishDeadLetter, persister, telemetry, consumer = auditFileConsumer } = deps;
  const seen = createDuplicateDetector();
  let openHole: (SequenceHole & { sinceMs: number }) | undefined;
  return async (
    writer: LogWriter,
    batch: readonly Delivery[],
    signal: AbortSignal,
  ): Promise<readonly MessageVerdict[]> => {
    await startOverIfRenumbered(writer, batch, options, deps, signal);
    const plan = planBatch(batch, writer.getPoint(), { ...options, seen });
    await publishPoison(plan, publishDeadLetter, writer.getPoint().stream);
    if (plan.entries.length > 0) await persister.persist(() => writer.append(plan.entries), signal);
    reportBatch(telemetry, batch, plan);
    if (plan.hole === undefined) {
      openHole = undefined;
      persister.setBlockingHole(undefined);
      return batch.map(() => DONE_VERDICT);
    }
    const { from } = plan.hole;
    if (openHole?.from !== from) openHole = { ...plan.hole, sinceMs: performance.now() };
    // Any message that arrives may be the first one after the hole.
    openHole.to = Math.min(openHole.to, plan.hole.to);
    const isOverdue = performance.now() - openHole.sinceMs > HOLE_WAIT_MS;
    const lostRange =
      findLostRange(openHole, await bus.readConsumerState(consumer)) ?? (isOverdue ? openHole : undefined);
    if (lostRange !== undefined) {
      if (lostRange.to > options.acceptGapTo) persister.setBlockingHole(lostRange);
      else await acceptGap(writer, lostRange, options, deps, signal);
    }
    return batch.map(({ seq }) => (seq >= from ? HOLD_VERDICT : DONE_VERDICT));
  };
}

async function publishPoison(
  plan: BatchPlan,
  publishDeadLetter: PublishDeadLetter,
  stream: string,
): Promise<void> {
  // Store dead letters before the journal marks their messages as done, because they are never read again after that.
  for (const { delivery, index, ...problem } of plan.poison)
    await publishDeadLetter(delivery, { ...problem, stream, index });
}

async function startOverIfRenumbered(
  writer: LogWriter,
  batch: readonly Delivery[],
  { format }: BatchWriterOptions,
  { names, persister, telemetry }: Deps,
  signal: AbortSignal,
): Promise<void> {
  const point = writer.getPoint();
  const first = await findReusedSequence(batch, point, createStoredTimesReader(names));
  if (first === undefined) return;
  const position = { stream: point.stream, seq: first.seq - 1, storedAtNs: first.storedAtNs - 1n };
  const gap = { reason: 'stream_went_back', from: first.seq, to: point.seq, count: 0 } as const;
  await persister.persist(async () => {
    if (writer.getPoint().seq !== position.seq) await writer.startOver(position);
    await writer.append([buildGapEntry(gap, position, format)]);
  }, signal);
  telemetry.gapWritten({ backend: BACKEND_NAME, ...gap });
}

async function acceptGap(
  writer: LogWriter,
  { from, to }: SequenceHole,
  { format }: BatchWriterOptions,
  { persister, telemetry }: Deps,
  signal: AbortSignal,
): Promise<void> {
  const gap = { reason: 'lost_from_stream', from, to, count: to - from + 1 } as const;
  const entry = buildGapEntry(gap, { ...writer.getPoint(), seq: to }, format);
  await persister.persist(() => writer.append([entry]), signal);
  telemetry.gapWritten({ backend: BACKEND_NAME, ...gap });
}

function reportBatch(telemetry: Telemetry, batch: readonly Delivery[], { counts, poison }: BatchPlan): void {
  telemetry.countEvents(BACKEND_NAME, 'taken', counts.taken);
  telemetry.countEvents(BACKEND_NAME, 'again', counts.again);
  telemetry.countEvents(BACKEND_NAME, 'filtered', counts.filtered);
  const [oldest] = batch;
  if (oldest === undefined || counts.taken + poison.length === 0) return;
  telemetry.batchProcessed(BACKEND_NAME, batch.length, Date.now() - Number(oldest.storedAtNs / 1_000_000n));
}
