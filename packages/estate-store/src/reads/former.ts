import { formerPrefix, type RecordsWithHistory, type State, tickKey } from '../records/former.ts';
import type { MinionRecord } from '../records/records.ts';
import type { Rows, Where } from '../records/rows.ts';
import { namedCollections } from '../rules/memberships.ts';
import { minionCursor } from '../rules/page.ts';

/** Returns the stored states of a record, oldest first. */
export async function readStates<T extends keyof RecordsWithHistory>(
  rows: Rows,
  table: T,
  key: string,
): Promise<State<RecordsWithHistory[T]>[]> {
  const prefix = formerPrefix(table, key);
  // ":" sorts right after the digits.
  const previousRows = await rows.find('former', { where: { id: { above: prefix, below: `${prefix}:` } } });
  const states = previousRows.map(
    ({ was, tick, endedBy: by, endedAtMs: atMs, isDeleted }): State<RecordsWithHistory[T]> => ({
      record: JSON.parse(was),
      end: { tick, by, atMs, isDeleted },
    }),
  );
  const record = (await rows.get(table, key)) as RecordsWithHistory[T] | undefined;
  return record === undefined ? states : [...states, { record, end: undefined }];
}

/** The keys of all former minions. ";" sorts right after ":". */
const PREVIOUS_MINION_KEYS = { above: 'minions:', below: 'minions;' };

/**
 * Finds the names that a minion was moved from or to. No link is stored, but a move deletes one minion and, in the same
 * tick,
 * writes another with the same registrant and named collections.
 */
export async function findMoves(rows: Rows, key: string): Promise<string[]> {
  const findPreviousStates = async (where: Where): Promise<MinionRecord[]> =>
    (await rows.find('former', { where: { id: PREVIOUS_MINION_KEYS, ...where } })).map(({ was }) =>
      JSON.parse(was),
    );
  const serializeTraits = (minion: MinionRecord) =>
    JSON.stringify([minion.registeredBy, namedCollections(minion)]);
  const states = await readStates(rows, 'minions', key);
  const keys = new Set<string>();
  for (const [i, { record, end }] of states.entries()) {
    const before = states[i - 1];
    // A move can only replace a minion that has no named collections.
    const couldBeMoveTarget =
      !before || before.end?.isDeleted || namedCollections(before.record).length === 0;
    const others = couldBeMoveTarget ? await findPreviousStates({ tick: record.tick, isDeleted: true }) : [];
    if (end?.isDeleted) {
      const { tick } = end;
      const laterStates = await findPreviousStates({
        tick: { above: tick },
        was: { like: `"tick":${tick}` },
      });
      others.push(
        ...laterStates.filter((minion) => minion.tick === tick),
        ...(await rows.find('minions', { where: { tick } })),
      );
    }
    for (const other of others)
      if (serializeTraits(other) === serializeTraits(record)) keys.add(minionCursor(other));
  }
  return [...keys].filter((other) => other !== key);
}

export async function readReasons(rows: Rows, ticks: readonly number[]): Promise<Map<number, string>> {
  if (ticks.length === 0) return new Map();
  const notes = await rows.find('notes', { where: { id: [...new Set(ticks)].map(tickKey) } });
  return new Map(notes.map(({ tick, reason }) => [tick, reason]));
}
