import { type Effects, LIMITS, type Misfit } from '@colonnade/contracts';
import type { Outcome } from './compare.ts';

export const MINIONS_NAMED = 10;

/** A minion as `master/id`, a new minion without memberships, or nobody. */
type Who = { minion: string } | 'new' | 'nobody';
type Row = Effects['changes'][number];
type Counted = Pick<Effects['broken'][number], 'env' | 'count' | 'minions' | 'new_minion'>;

// Released clients reject new fields in `Effects`. Symbols survive a copy, but are never sent.
const WITHHELD = Symbol('withheld');
const OMITTED_NAMES = Symbol('omitted names');

/** Whether all minions of a row have a broken reference in its pillar, so that none would get the value yet. */
export function isWithheld(row: Row): boolean {
  return WITHHELD in row;
}

/** Counts the pillar names that have more rows than `effects` lists. */
export function countOmittedNames(effects: Effects & { [OMITTED_NAMES]?: number }): number {
  return effects[OMITTED_NAMES] ?? 0;
}

export type Tally = ReturnType<typeof createTally>;

/**
 * Counts the minions for each distinct row, up to the size limits of a diff.
 * @param onOmitted called with the path of each row that does not fit
 */
export function createTally(onOmitted?: (path: string) => void) {
  const changes = new Map<string, Row>();
  const broken = new Map<string, Effects['broken'][number]>();
  const misfits = new Map<string, Misfit>();
  const delivered = new Set<Row>();
  const cutNames = new Set<string>();
  let bytes = 0;
  let affected = 0;
  let more = false;

  function count<T extends { path: string }>(
    rows: Map<string, T & Counted>,
    key: string,
    shown: T,
    size: number,
    env: string | undefined,
    who: Who,
  ) {
    const at = `${env ?? ''} ${key}`;
    let row = rows.get(at);
    if (row === undefined) {
      if (rows.size === LIMITS.diffChanges || bytes + size > LIMITS.diffBytes) {
        more = true;
        onOmitted?.(shown.path);
        return;
      }
      row = { ...shown, ...(env === undefined ? {} : { env }), count: 0, minions: [], new_minion: false };
      rows.set(at, row);
      bytes += size;
    }
    if (who === 'new') row.new_minion = true;
    if (typeof who === 'string') return row;
    row.count += 1;
    if (row.minions.length < MINIONS_NAMED) row.minions.push(who.minion);
    return row;
  }

  return {
    /** @param onCounted called with each changed row that the minion was counted in */
    add(who: Who, outcomes: readonly Outcome[], onCounted?: (row: Row) => void): void {
      let isAffected = false;
      for (const one of outcomes) {
        for (const { key, shown, bytes: size } of one.rows) {
          const row = count(changes, key, shown, size, one.env, who);
          if (row === undefined) cutNames.add(one.name);
          else if (!one.fails) delivered.add(row);
          if (row !== undefined && typeof who === 'object') onCounted?.(row);
        }
        for (const { key, path, reason } of one.broken)
          if (!count(broken, key, { path, reason }, 0, one.env, who)) cutNames.add(one.name);
        if (one.more) cutNames.add(one.name);
        more ||= one.more;
        isAffected ||= one.more || one.rows.length + one.broken.length > 0;
      }
      if (isAffected && typeof who === 'object') affected += 1;
    },
    addMisfit(who: Who, key: string, found: Omit<Misfit, keyof Counted>, env: string | undefined): void {
      count(misfits, key, found, 0, env, who);
    },
    affected: () => affected,
    /** The rows with the most minions come first. */
    result(): Effects {
      const sorted = <T extends Counted>(rows: Map<string, T>) =>
        [...rows.values()].sort((a, b) => b.count - a.count);
      const unfit = misfits.size === 0 ? {} : { misfits: sorted(misfits) };
      const cut = cutNames.size === 0 ? {} : { [OMITTED_NAMES]: cutNames.size };
      const rows = sorted(changes).map((row) => (delivered.has(row) ? row : { ...row, [WITHHELD]: true }));
      return { affected, changes: rows, broken: sorted(broken), ...unfit, more, ...cut };
    },
  };
}
