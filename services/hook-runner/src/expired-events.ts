// NATS deletes old events even if nobody has read them, and the only sign of that is a gap in their numbers.
import type { Bus, ConsumerState, Delivery } from '@colonnade/bus';
import { ColonnadeError, type ConsumerDefinition } from '@colonnade/contracts';
import { pause } from '@colonnade/service-kit/scheduling';

type StateReader = Pick<Bus, 'readConsumerState'>;

const RETRY_MS = 1000;

/**
 * Reads a consumer's state before its first pull, which would hide a gap. Waits out an outage.
 * @returns undefined if the signal is aborted, or if the consumer doesn't exist, which its reader reports
 */
export async function waitForConsumerState(
  bus: StateReader,
  consumer: ConsumerDefinition,
  signal: AbortSignal,
): Promise<ConsumerState | undefined> {
  while (!signal.aborted) {
    try {
      return await bus.readConsumerState(consumer);
    } catch (error) {
      if (error instanceof ColonnadeError && error.code === 'not_found') break;
      await pause(RETRY_MS, signal);
    }
  }
  return undefined;
}

/**
 * Counts the events that a batch skips because the stream no longer has them.
 * @param seenSeq the last event that was read, or 0 if that is unknown
 * @throws ColonnadeError `bus_unavailable`
 */
export async function countExpiredEvents(
  bus: StateReader,
  consumer: ConsumerDefinition,
  seenSeq: number,
  batch: readonly Delivery[],
): Promise<number> {
  const newSeqs = [...new Set(batch.map(({ seq }) => seq))].filter((seq) => seq > seenSeq);
  const lastSeq = Math.max(seenSeq, ...newSeqs);
  if (seenSeq === 0 || lastSeq === seenSeq + newSeqs.length) return 0;
  // Skipped events that are still in the stream went to an earlier reader.
  const goneSeq = Math.min(lastSeq, (await bus.readConsumerState(consumer)).stream.firstSeq - 1);
  return Math.max(0, goneSeq - seenSeq - newSeqs.filter((seq) => seq <= goneSeq).length);
}

/** Returns the last event that was read, including a batch. A first delivery with a lower number comes from a new stream. */
export function advanceSeenSeq(seenSeq: number, batch: readonly Delivery[]): number {
  const floor = batch.some(({ tries }) => tries === 1) ? 0 : seenSeq;
  return Math.max(floor, ...batch.map(({ seq }) => seq));
}

/**
 * Reports the events that expired while there was no reader.
 * @returns a bus whose consumer reports those that expire while they wait
 */
export async function watchExpiredEvents(
  bus: StateReader & Pick<Bus, 'consumeWindow'>,
  consumer: ConsumerDefinition,
  onExpired: (count: number) => void,
  signal: AbortSignal,
): Promise<Pick<Bus, 'consumeWindow'>> {
  const state = await waitForConsumerState(bus, consumer, signal);
  let seenSeq = state?.ackedSeq ?? 0;
  const goneSeq = (state?.stream.firstSeq ?? 0) - 1;
  if (seenSeq > 0 && goneSeq > seenSeq) {
    onExpired(goneSeq - seenSeq);
    seenSeq = goneSeq;
  }
  // An earlier reader may have handled later events than the first one that it left unacknowledged.
  seenSeq = Math.max(seenSeq, state?.deliveredSeq ?? 0);
  return {
    consumeWindow(_, options, stop) {
      const plan: typeof options.plan = async (batch) => {
        const count = await countExpiredEvents(bus, consumer, seenSeq, batch);
        if (count > 0) onExpired(count);
        seenSeq = advanceSeenSeq(seenSeq, batch);
        return await options.plan(batch);
      };
      return bus.consumeWindow(consumer, { ...options, plan }, stop);
    },
  };
}
