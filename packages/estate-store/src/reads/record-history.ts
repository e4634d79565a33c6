import { LIMITS } from '@colonnade/contracts';
import {
  previousStatePrefix,
  type RecordState,
  type RecordsWithHistory,
  toTickKey,
} from '../records/record-history.ts';
import type { MinionRecord, RowByTable } from '../records/records.ts';
import type { RowStore, Where } from '../records/rows.ts';
import { getExplicitCollections } from '../rules/memberships.ts';
import { toMinionKey } from '../rules/page.ts';
import { type ReadRunner, readPage } from './records.ts';

/** Returns the stored states of a record, oldest first. */
export async function readStates<T extends keyof RecordsWithHistory>(
  rows: RowStore,
  table: T,
  key: string,
): Promise<RecordState<RecordsWithHistory[T]>[]> {
  const prefix = previousStatePrefix(table, key);
  // ":" sorts right after the digits.
  const where = { id: { above: prefix, below: `${prefix}:` } };
  const states = (await rows.find('former', { where })).map(toPreviousState<T>);
  const record = (await rows.get(table, key)) as RecordsWithHistory[T] | undefined;
  return record === undefined ? states : [...states, { record, end: undefined }];
}

/**
 * Returns the current states of a whole table, and those that ended after a tick.
 * @param read must see the same snapshot for every page
 */
export async function listStatesSince<T extends keyof RecordsWithHistory>(
  read: ReadRunner,
  table: T,
  since: number,
): Promise<RecordState<RecordsWithHistory[T]>[]> {
  const states: RecordState<RecordsWithHistory[T]>[] = [];
  const limit = LIMITS.pageRows;
  for (let above: string | undefined = `${table}:`; above !== undefined;) {
    const where: Where = { id: { above, below: `${table};` }, tick: { above: since } };
    const page = await read((rows) => readPage(rows, 'former', where, { after: undefined, limit }));
    states.push(...page.rows.map(toPreviousState<T>));
    above = page.next;
  }
  let after: string | undefined;
  do {
    const page = await read((rows) => readPage(rows, table, {}, { after, limit }));
    for (const record of page.rows) states.push({ record: record as RecordsWithHistory[T], end: undefined });
    after = page.next;
  } while (after !== undefined);
  return states;
}

function toPreviousState<T extends keyof RecordsWithHistory>({
  was,
  tick,
  endedBy: by,
  endedAtMs: atMs,
  isDeleted,
}: RowByTable['former']): RecordState<RecordsWithHistory[T]> {
  const { holders, ...record } = JSON.parse(was);
  return { record, end: { tick, by, atMs, isDeleted }, ...(holders && { holders }) };
}

/** The keys of all minions' previous states. ";" sorts right after ":". */
const PREVIOUS_MINION_KEYS = { above: 'minions:', below: 'minions;' };

/**
 * Finds the names that a minion was moved from or to. No link is stored, but a move deletes one minion and, in the same
 * tick, writes another with the same registrant and named collections.
 */
export async function findMoves(rows: RowStore, key: string): Promise<string[]> {
  const findPreviousStates = async (where: Where): Promise<MinionRecord[]> =>
    (await rows.find('former', { where: { id: PREVIOUS_MINION_KEYS, ...where } })).map(({ was }) =>
      JSON.parse(was),
    );
  const serializeTraits = (minion: MinionRecord) =>
    JSON.stringify([minion.registeredBy, getExplicitCollections(minion)]);
  const states = await readStates(rows, 'minions', key);
  const keys = new Set<string>();
  for (const [i, { record, end }] of states.entries()) {
    const before = states[i - 1];
    // A move can only replace a minion that has no named collections.
    const couldBeMoveTarget =
      !before || before.end?.isDeleted || getExplicitCollections(before.record).length === 0;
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
      if (serializeTraits(other) === serializeTraits(record)) keys.add(toMinionKey(other));
  }
  return [...keys].filter((other) => other !== key);
}

export async function readReasons(rows: RowStore, ticks: readonly number[]): Promise<Map<number, string>> {
  if (ticks.length === 0) return new Map();
  const notes = await rows.find('notes', { where: { id: [...new Set(ticks)].map(toTickKey) } });
  return new Map(notes.map(({ tick, reason }) => [tick, reason]));
}
