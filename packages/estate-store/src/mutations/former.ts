import { formerPrefix, type Remembered, tickKey } from '../records/former.ts';
import { keyOf, type Records } from '../records/records.ts';
import type { Tx } from './tx.ts';

/**
 * Keeps a record that this tick changes or deletes. Every new tick of a record needs a row, because readers take a
 * missing one for a gap.
 * @param found undefined for a new record, which leaves no row
 */
export async function keepFormer<T extends keyof Remembered>(
  { rows, tick, by: endedBy, atMs: endedAtMs }: Tx,
  table: T,
  found: Records[T] | undefined,
  { isDeleted = false } = {},
): Promise<void> {
  if (found === undefined || found.tick === tick) return;
  const id = formerPrefix(table, keyOf(table, found)) + tickKey(tick);
  const was = JSON.stringify({ ...found, tokenIds: undefined });
  await rows.put('former', { id, was, isDeleted, endedBy, endedAtMs, tick });
}

/** Keeps the reason of this tick, if it has one. */
export async function keepReason({ rows, tick }: Tx, reason: string | undefined): Promise<void> {
  if (reason !== undefined) await rows.put('notes', { id: tickKey(tick), reason, tick });
}
