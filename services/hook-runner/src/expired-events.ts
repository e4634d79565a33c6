// NATS deletes old events even if nobody has read them, and the only sign of that is a gap in their numbers.
import type { Bus, Delivery } from '@colonnade/bus';
import type { ConsumerDefinition } from '@colonnade/contracts';

type StateReader = Pick<Bus, 'readConsumerState'>;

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

/** Returns a bus whose consumer reports the events that expired while there was no reader, or while they waited. */
export function watchExpiredEvents(
  bus: StateReader & Pick<Bus, 'consumeWindow'>,
  consumer: ConsumerDefinition,
  onExpired: (count: number) => void,
): Pick<Bus, 'consumeWindow'> {
  let seenSeq = 0;
  let isChecked = false;
  // The first pull would hide a gap, so it waits for this check. The reader reports a failure, and tries again.
  const mayPull = async (): Promise<boolean> => {
    if (isChecked) return true;
    const { ackedSeq, deliveredSeq, stream } = await bus.readConsumerState(consumer);
    const goneSeq = ackedSeq > 0 ? stream.firstSeq - 1 : 0;
    if (goneSeq > ackedSeq) onExpired(goneSeq - ackedSeq);
    // An earlier reader may have handled later events than the first one that it left unacknowledged.
    seenSeq = Math.max(ackedSeq, goneSeq, deliveredSeq);
    isChecked = true;
    return true;
  };
  return {
    consumeWindow(_, options, stop) {
      const plan: typeof options.plan = async (batch) => {
        const count = await countExpiredEvents(bus, consumer, seenSeq, batch);
        if (count > 0) onExpired(count);
        seenSeq = advanceSeenSeq(seenSeq, batch);
        return await options.plan(batch);
      };
      return bus.consumeWindow(consumer, { ...options, plan, mayPull }, stop);
    },
  };
}
