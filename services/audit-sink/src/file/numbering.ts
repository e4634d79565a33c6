import { type ChainPoint, type FileNames, openJournal } from '@colonnade/audit-log';
import type { Delivery } from '@colonnade/bus';
import { ColonnadeError } from '@colonnade/contracts';
import { findNewNumbering } from './plan.ts';

/** When the stream stored what a log has under these sequences; those that no journal here knows are not in it. */
export type ReadTimes = (seqs: ReadonlySet<number>) => Promise<ReadonlyMap<number, bigint>>;

/**
 * Finds a message whose number the log has for another record. The stream has then lost its end or was created again.
 * The journal has the time of each record, so this needs no steady clock. Where the journal lacks it, a newer time
 * decides.
 */
export async function findOtherNumbering(
  batch: readonly Delivery[],
  point: ChainPoint,
  readTimes: ReadTimes,
): Promise<Delivery | undefined> {
  const old = batch.filter(({ seq }) => seq <= point.seq);
  if (old.length === 0) return undefined;
  const times = await readTimes(new Set(old.map(({ seq }) => seq)));
  const strangers = old.filter(({ seq }) => !times.has(seq));
  const newer = findNewNumbering(strangers, point);
  return old.find((one) => one === newer || (times.get(one.seq) ?? one.storedAtNs) !== one.storedAtNs);
}

/** Searches the journals, newest first. If a number was given twice, its second use counts. */
export function timesIn(names: FileNames): ReadTimes {
  return async (seqs) => {
    const times = new Map<number, bigint>();
    const rotated = (await names.list()).flatMap(({ journal }) => journal ?? []);
    for (const journal of [names.journal, ...rotated.reverse()]) {
      if (times.size === seqs.size) break;
      for (const [seq, time] of await timesOf(journal, seqs)) if (!times.has(seq)) times.set(seq, time);
    }
    return times;
  };
}

async function timesOf(journal: string, seqs: ReadonlySet<number>): Promise<ReadonlyMap<number, bigint>> {
  const times = new Map<number, bigint>();
  try {
    const { records } = await openJournal(journal);
    for await (const record of records) {
      // A gap record stands at the place of what it tells of.
      if (record !== undefined && record.kind !== 'g' && seqs.has(record.seq)) {
        times.set(record.seq, record.storedAtNs);
      }
    }
  } catch (thrown) {
    // The file was removed meanwhile.
    if (!(thrown instanceof ColonnadeError) || thrown.code !== 'not_found') throw thrown;
  }
  return times;
}
