import type { AffectedTarget } from '@colonnade/contracts';
import type { Database } from './database.ts';

export type MinionName = { master: string; id: string };

/** A minion's name as it appears in tables, records and failures. */
export const formatMinionName = ({ master, id }: MinionName) => `${master}/${id}`;
/** The inverse of `formatMinionName`. Neither ID can contain a slash. */
export const parseMinionName = (name: string): MinionName => {
  const [master = '', id = ''] = name.split('/');
  return { master, id };
};

/** The minions that a change touches, with a description of the change. */
export type TouchedTarget = AffectedTarget & {
  cause?: string;
  /** True if only grains that keep changing caused it, which calls for no refresh. */
  isVolatile?: boolean;
};

export type PendingChanges = {
  /** `end` removes touches up to this row ID. Later changes go into the next generation. */
  upTo: number;
  atMs: number;
  touched: readonly AffectedTarget[];
  /** The touches that call for a refresh. Absent if all do. */
  toRefresh?: readonly AffectedTarget[];
  /** Whether to write policies even if they have not changed. */
  rewrite: boolean;
  /**
   * Minions that were reported deleted or moved and whose last hooks have finished, so their folders can be removed.
   */
  gone: readonly MinionName[];
  /** The failure count of each minion that is waiting for a retry, by name, including those that are not due yet. */
  tries: ReadonlyMap<string, number>;
};

/**
 * `delayMs` delays the touch, which is otherwise due immediately. `tries` is the minion's failure count, and `gone`
 * allows its folder to be removed.
 */
type TouchOptions = { rewrite?: boolean; gone?: boolean; tries?: number; delayMs?: number };
type Row = {
  id: number;
  touched: string;
  rewrite: number;
  tries: number;
  gone: number;
  due: number;
  is_volatile: number;
};

/**
 * A retry further away than this is treated as due, so that setting the clock back cannot delay a minion indefinitely.
 */
const MAX_WAIT_MS = 3_600_000;
export const IS_DUE_SQL = `(due_ms <= ?1 OR due_ms > ?1 + ${MAX_WAIT_MS})`;
const CAUSES_SQL = `SELECT iif(tries > 0, 'retry of failed minions', cause) AS why FROM touches
  WHERE id <= ?2 AND ${IS_DUE_SQL} AND why IS NOT NULL GROUP BY why ORDER BY max(id) DESC LIMIT 10`;

/**
 * Keeps touched minions and retries until a finished generation has covered them. Writes run in the caller's
 * transaction.
 */
export function createTouchedTargetStore(db: Database, nowMs: () => number) {
  return {
    add(
      { cause, isVolatile, ...touched }: TouchedTarget,
      { rewrite = false, gone = false, tries = 0, delayMs }: TouchOptions = {},
    ): void {
      const dueMs = delayMs === undefined ? 0 : Math.ceil(nowMs() + delayMs);
      // A repeated touch replaces its earlier row, so the table doesn't grow while generations keep failing. The new
      // row sorts after those that a running generation has taken.
      if (delayMs === undefined) {
        db.run(
          'DELETE FROM touches WHERE touched = ? AND rewrite = ? AND gone = ? AND tries = 0 AND due_ms = 0 AND is_volatile = ?',
          JSON.stringify(touched),
          rewrite ? 1 : 0,
          gone ? 1 : 0,
          isVolatile ? 1 : 0,
        );
      }
      db.run(
        'INSERT INTO touches (touched, rewrite, gone, tries, due_ms, cause, is_volatile) VALUES (?, ?, ?, ?, ?, ?, ?)',
        JSON.stringify(touched),
        rewrite ? 1 : 0,
        gone ? 1 : 0,
        tries,
        dueMs,
        cause ?? null,
        isVolatile ? 1 : 0,
      );
    },
    readPending(): PendingChanges | undefined {
      const atMs = nowMs();
      const allRows = db.all<Row>(`SELECT *, ${IS_DUE_SQL} AS due FROM touches ORDER BY id`, atMs);
      return toPendingChanges(allRows, atMs);
    },
    listCauses: ({ atMs, upTo }: PendingChanges) =>
      db.all<{ why: string }>(CAUSES_SQL, atMs, upTo).map(({ why }) => why),
    dueInMs(): number | undefined {
      const sql = `SELECT min(due_ms) AS due FROM touches WHERE NOT ${IS_DUE_SQL}`;
      const due = db.get<{ due: number | null }>(sql, nowMs())?.due ?? undefined;
      return due === undefined ? undefined : due - nowMs();
    },
    /** Removes the touches that a generation handled, and the retries of the minions that it processed. */
    drop({ upTo, atMs }: PendingChanges, checked: readonly MinionName[]): void {
      const texts = JSON.stringify(checked.map((minion) => JSON.stringify(toMinionTarget(minion))));
      db.run(
        `DELETE FROM touches WHERE id <= ?2 AND
           (${IS_DUE_SQL} OR (tries > 0 AND touched IN (SELECT value FROM json_each(?3))))`,
        atMs,
        upTo,
        texts,
      );
    },
  };
}

/** Keeps only the last of each set of duplicates, since it would replace the others in the table anyway. */
export function dedupeTouchedTargets(touches: readonly TouchedTarget[]): Iterable<TouchedTarget> {
  const last = new Map<string, TouchedTarget>();
  for (const touch of touches) {
    const key = JSON.stringify({ ...touch, cause: undefined });
    last.delete(key);
    last.set(key, touch);
  }
  return last.values();
}

/** Builds a minion's touch with its keys in stored order, because the table compares touches as JSON text. */
export function toMinionTarget({ master, id }: MinionName): AffectedTarget {
  return { kind: 'minion', master, id };
}

function listTargets(rows: readonly Row[]): AffectedTarget[] {
  return [...new Set(rows.map(({ touched }) => touched))].map((text) => JSON.parse(text) as AffectedTarget);
}

function toPendingChanges(allRows: readonly Row[], atMs: number): PendingChanges | undefined {
  const rows = allRows.filter(({ due }) => due === 1);
  const last = allRows.at(-1);
  if (last === undefined || rows.length === 0) return undefined;
  const extractMinion = ({ touched }: Row): MinionName[] => {
    const parsed = JSON.parse(touched) as AffectedTarget;
    return parsed.kind === 'minion' ? [{ master: parsed.master, id: parsed.id }] : [];
  };
  const refreshRows = rows.filter(({ is_volatile }) => is_volatile === 0);
  const failed = allRows.filter(({ tries }) => tries > 0);
  return {
    upTo: last.id,
    atMs,
    touched: listTargets(rows),
    ...(refreshRows.length < rows.length && { toRefresh: listTargets(refreshRows) }),
    rewrite: rows.some(({ rewrite }) => rewrite === 1),
    gone: rows.filter(({ gone }) => gone === 1).flatMap(extractMinion),
    tries: new Map(
      failed.flatMap((row) =>
        extractMinion(row).map((minion) => [formatMinionName(minion), row.tries] as const),
      ),
    ),
  };
}
