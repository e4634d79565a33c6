import { type ChainPoint, type LogFileNames, openJournal } from '@colonnade/audit-log';
import type { Delivery } from '@colonnade/bus';
import { ColonnadeError } from '@colonnade/contracts';
import { findSequenceReset } from './plan.ts';

/**
 * Looks up when the stream stored the records with these sequence numbers. Numbers not found in a local journal are
 * omitted.
 */
export type ReadStoredTimes = (seqs: ReadonlySet<number>) => Promise<ReadonlyMap<number, bigint>>;

/**
 * Finds a message that reuses the sequence number of a record in the log, which happens when the stream loses its
 * latest messages or is recreated. It compares each message's timestamp with the one in the journal, so it works even
 * if the clock goes backward. A message that is not in the journal counts if it is newer than the end of the log.
 */
export async function findReusedSequence(
  batch: readonly Delivery[],
  point: ChainPoint,
  readTimes: ReadStoredTimes,
): Promise<Delivery | undefined> {
  const candidates = batch.filter(({ seq }) => seq <= point.seq);
  if (candidates.length === 0) return undefined;
  const times = await readTimes(new Set(candidates.map(({ seq }) => seq)));
  const notInJournal = candidates.filter(({ seq }) => !times.has(seq));
  const newer = findSequenceReset(notInJournal, point);
  return candidates.find(
    (delivery) =>
      delivery === newer || (times.get(delivery.seq) ?? delivery.storedAtNs) !== delivery.storedAtNs,
  );
}

/** Searches the journals, newest first. If a number was reused, its latest use wins. */
export function createStoredTimesReader(names: LogFileNames): ReadStoredTimes {
  return async (seqs) => {
    const times = new Map<number, bigint>();
    const rotated = (await names.listRotated()).flatMap(({ journal }) => journal ?? []);
    for (const journal of [names.journal, ...rotated.reverse()]) {
      if (times.size === seqs.size) break;
      for (const [seq, time] of await readJournalTimes(journal, seqs))
        if (!times.has(seq)) times.set(seq, time);
    }
    return times;
  };
}

async function readJournalTimes(
  journal: string,
  seqs: ReadonlySet<number>,
): Promise<ReadonlyMap<number, bigint>> {
  const times = new Map<number, bigint>();
  try {
    const { records } = await openJournal(journal);
    for await (const record of records) {
      // Skip gap records, which reuse the sequence number of the records that they describe.
      if (record !== undefined && record.kind !== 'g' && seqs.has(record.seq)) {
        times.set(record.seq, record.storedAtNs);
      }
    }
  } catch (error) {
    // The file may have been removed in the meantime.
    if (!(error instanceof ColonnadeError) || error.code !== 'not_found') throw error;
  }
  return times;
}
