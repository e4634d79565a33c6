// A team's patterns are ranges of keys, so its lists cost the same however many other minions there are.
import { LIMITS, matchesTeamPattern, may, minionTarget, type Rights } from '@colonnade/contracts';
import { type EstateStore, type MinionRecord, type Page, splitMinionKey } from '@colonnade/estate-store';
import { iterateRows } from '../estate/estate.ts';
import { formatMinionKey, type MinionKey } from './reach.ts';

type KeyRange = { master: string; idPrefix: string };
type PageRequest = { after: string | undefined; limit: number };

const noBranch = () => [];

/** Whether the caller's teams are all that lets it see minions. */
export function seesOnlyTeamMinions(rights: Rights): boolean {
  return (
    rights.teams.length > 0 && !may({ ...rights, teams: [] }, 'estate:read', minionTarget('', ''), noBranch)
  );
}

/**
 * Returns a page of the rows that belong to the minions of the caller's teams. Its cursor is the key of such a row, and
 * is set only if another one follows.
 */
export async function readOwnPage<R extends MinionKey>(
  store: Pick<EstateStore, 'listMasters'>,
  rights: Rights,
  source: {
    master?: string | undefined;
    read(range: KeyRange, page: PageRequest): Promise<Page<R>>;
    accepts?(row: R): boolean;
  },
  { after, limit }: PageRequest,
): Promise<Page<R>> {
  const { read, accepts = () => true } = source;
  const isOwn = ({ id, master }: R) =>
    may({ ...rights, scoped: [] }, 'estate:read', minionTarget(id, master), noBranch);
  const masters = (await store.listMasters()).filter(({ id }) => id === (source.master ?? id));
  const cursor = after === undefined ? undefined : splitMinionKey(after);
  const rows: R[] = [];
  for (const range of masters.flatMap(({ id }) => listRanges(rights, id))) {
    if (cursor !== undefined && compareKeys(range.master, cursor.master) < 0) continue;
    // A cursor before the range could make the store start its scan there.
    const isReached = range.master === cursor?.master && compareKeys(cursor.id, range.idPrefix) >= 0;
    let next = isReached ? after : undefined;
    do {
      const page = await read(range, { after: next, limit: Math.min(limit + 1, LIMITS.pageRows) });
      rows.push(...page.rows.filter((row) => isOwn(row) && accepts(row)));
      if (rows.length > limit)
        return { rows: rows.slice(0, limit), next: formatMinionKey(rows[limit - 1] as R) };
      next = page.next;
    } while (next !== undefined);
  }
  return { rows, next: undefined };
}

/** Yields the minions of the caller's teams in key order. */
export function listOwnMinions(
  store: Pick<EstateStore, 'listMasters' | 'listMinions'>,
  rights: Rights,
): AsyncGenerator<MinionRecord> {
  return iterateRows((page) =>
    readOwnPage(store, rights, { read: (...query) => store.listMinions(...query) }, page),
  );
}

/** Returns the ranges that hold the teams' minions on a master, in key order and without overlaps. */
function listRanges({ teams }: Rights, master: string): KeyRange[] {
  const prefixes = new Set(
    teams
      .flatMap(({ minions }) => minions.map(splitMinionKey))
      .filter((pattern) => matchesTeamPattern(pattern.master, master))
      .map(({ id }) => id.split('*')[0] ?? ''),
  );
  const ranges: KeyRange[] = [];
  for (const idPrefix of [...prefixes].sort(compareKeys)) {
    const previous = ranges.at(-1);
    if (previous === undefined || !idPrefix.startsWith(previous.idPrefix)) ranges.push({ master, idPrefix });
  }
  return ranges;
}

/** The stores sort keys by their bytes in UTF-8. */
function compareKeys(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}
