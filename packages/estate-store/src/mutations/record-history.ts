import { previousStatePrefix, type RecordsWithHistory, toTickKey } from '../records/record-history.ts';
import { getRowKey, type RecordByTable } from '../records/records.ts';
import type { Tx } from './tx.ts';

/**
 * Saves the previous state of a record that this tick changes or deletes. Every change to a record needs such a row,
 * because readers treat a missing row as a gap in the history.
 * @param previous undefined for a new record, which needs no row
 */
export async function savePreviousState<T extends keyof RecordsWithHistory>(
  { rows, tick, by: endedBy, atMs: endedAtMs }: Tx,
  table: T,
  previous: RecordByTable[T] | undefined,
  { isDeleted = false, holders }: { isDeleted?: boolean; holders?: readonly string[] | undefined } = {},
): Promise<void> {
  if (previous === undefined || previous.tick === tick) return;
  const id = previousStatePrefix(table, getRowKey(table, previous)) + toTickKey(tick);
  const was = JSON.stringify({ ...previous, tokenIds: undefined, holders });
  await rows.put('former', { id, was, isDeleted, endedBy, endedAtMs, tick });
}

/** Stores the reason for this tick, if there is one. */
export async function saveChangeReason({ rows, tick }: Tx, reason: string | undefined): Promise<void> {
  if (reason !== undefined) await rows.put('notes', { id: toTickKey(tick), reason, tick });
}
