import { formerPrefix, type RecordsWithHistory, type State, tickKey } from '../records/former.ts';
import type { Rows } from '../records/rows.ts';

/** Returns the stored states of a record, oldest first. */
export async function readStates<T extends keyof RecordsWithHistory>(
  rows: Rows,
  table: T,
  key: string,
): Promise<State<RecordsWithHistory[T]>[]> {
  const prefix = formerPrefix(table, key);
  // ":" sorts right after the digits.
  const former = await rows.find('former', { where: { id: { above: prefix, below: `${prefix}:` } } });
  const states = former.map(
    ({ was, tick, endedBy: by, endedAtMs: atMs, isDeleted }): State<RecordsWithHistory[T]> => ({
      record: JSON.parse(was),
      end: { tick, by, atMs, isDeleted },
    }),
  );
  const record = (await rows.get(table, key)) as RecordsWithHistory[T] | undefined;
  return record === undefined ? states : [...states, { record, end: undefined }];
}

export async function readReasons(rows: Rows, ticks: readonly number[]): Promise<Map<number, string>> {
  if (ticks.length === 0) return new Map();
  const notes = await rows.find('notes', { where: { id: [...new Set(ticks)].map(tickKey) } });
  return new Map(notes.map(({ tick, reason }) => [tick, reason]));
}
