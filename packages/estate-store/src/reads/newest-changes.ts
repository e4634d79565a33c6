import type { NewestAsk, VersionSource } from '../records/history-rows.ts';
import type { VersionMark } from '../records/pillars.ts';
import type { Rows } from '../records/rows.ts';

const RELOCATIONS_AT_ONCE = 500;

/** Lists the versions that entered, changed in or left these scopes. */
export async function listNewestChanges(
  rows: Rows,
  scopes: readonly string[],
  ask: NewestAsk,
): Promise<VersionMark[]> {
  const inside = await findNewest(rows, scopes, ask);
  const left = await findDepartures(rows, scopes, { ...ask, fromTick: inside[ask.limit - 1]?.tick });
  return [...inside, ...left].sort((a, b) => b.tick - a.tick || (a.pid < b.pid ? -1 : 1)).slice(0, ask.limit);
}

/** Sorts the whole period only if the page reaches back to its start, so that a long period costs no more. */
async function findNewest(rows: Rows, source: VersionSource, ask: NewestAsk): Promise<VersionMark[]> {
  const { sinceMs = -Infinity, ...unbounded } = ask;
  const found = await rows.findNewest(source, unbounded);
  const within = found.filter(({ updatedAtMs }) => updatedAtMs >= sinceMs);
  return found.length < ask.limit || within.length === found.length
    ? within
    : await rows.findNewest(source, ask);
}

async function findDepartures(rows: Rows, scopes: readonly string[], ask: NewestAsk): Promise<VersionMark[]> {
  const left: VersionMark[] = [];
  let { after } = ask;
  do {
    const found = await findNewest(rows, 'relocations', { ...ask, after, limit: RELOCATIONS_AT_ONCE });
    const outside = found.filter(({ pillarenv }) => !scopes.includes(pillarenv));
    const stood = new Set(
      await rows.keepStood(
        outside.map(({ pid }) => pid),
        scopes,
      ),
    );
    for (const mark of outside.filter(({ pid }) => stood.has(pid))) {
      const [before] = await rows.findEnds([mark.pid], 'last', mark.tick - 1);
      if (before !== undefined && scopes.includes(before.pillarenv)) left.push(mark);
      if (left.length === ask.limit) return left;
    }
    after = found[RELOCATIONS_AT_ONCE - 1];
  } while (after !== undefined);
  return left;
}
