import { type BulkRecord, ColonnadeError, minionEnv } from '@colonnade/contracts';
import type { EstateStore, PillarRecord } from '@colonnade/estate-store';
import { resolveTarget } from '../estate/target.ts';
import type { Lookup, Of } from './planned.ts';

type Store = Pick<EstateStore, 'findPillar' | 'pickPillars' | 'pickMinions'>;

/**
 * Prefetches the stored counterparts of these records in a few queries instead of one or two per record. Minions are
 * cached in the lookup.
 * @param user the owner of template defaults, unless a record names another
 * @returns a store that serves the prefetched pillars from memory and queries for any others
 * @throws ColonnadeError `unavailable`
 */
export async function readAhead(
  store: Store,
  lookup: Lookup,
  records: readonly BulkRecord[],
  user: string,
): Promise<Pick<EstateStore, 'findPillar'>> {
  const minions = records.flatMap((record) => minionOf(record) ?? []);
  await lookup.readMinions(minions, (keys) => store.pickMinions(keys));
  const wanted = new Map<string, Set<string>>();
  for (const record of records.filter((one) => one.kind === 'pillar')) {
    const scope = await scopeOf(lookup, record, user);
    if (scope !== undefined) wanted.set(scope, (wanted.get(scope) ?? new Set<string>()).add(record.name));
  }
  const found = new Map((await pickWanted(store, wanted)).map((pillar) => [placeOf(pillar), pillar]));
  return {
    findPillar: async (tgtType, tgtId, name, pillarenv) =>
      wanted.get(pillarenv)?.has(name)
        ? found.get(placeOf({ tgtType, tgtId, name, pillarenv }))
        : await store.findPillar(tgtType, tgtId, name, pillarenv),
  };
}

function minionOf(record: BulkRecord): { master: string; id: string } | undefined {
  if (record.kind === 'minion') return record;
  if (record.kind === 'inventory') return { master: record.master, id: record.minion_id };
  if (record.kind !== 'pillar' || record.tgt_type !== 'minion') return undefined;
  const { master, minion_id: id = record.tgt_id } = record;
  return master === undefined || id === undefined ? undefined : { master, id };
}

/**
 * Returns a pillar record's scope, or undefined if its target is invalid or has not been created yet. The planner tells
 * those cases apart later.
 */
async function scopeOf(lookup: Lookup, record: Of<'pillar'>, user: string): Promise<string | undefined> {
  const minion = minionOf(record);
  if (minion !== undefined) return minionEnv(minion.id, minion.master);
  try {
    return (await resolveTarget(lookup, record, record.user ?? user)).pillarenv;
  } catch (thrown) {
    if (thrown instanceof ColonnadeError && !thrown.retryable) return undefined;
    throw thrown;
  }
}

/** Scopes that need the same names share a query, so only the requested pillars are read. */
async function pickWanted(
  store: Store,
  wanted: ReadonlyMap<string, ReadonlySet<string>>,
): Promise<PillarRecord[]> {
  const found: PillarRecord[] = [];
  const namesOf = (scope: string) => JSON.stringify([...(wanted.get(scope) ?? [])]);
  for (const [names, pillarenv] of Map.groupBy(wanted.keys(), namesOf))
    found.push(...(await store.pickPillars({ pillarenv, name: JSON.parse(names) })));
  return found;
}

function placeOf(place: Pick<PillarRecord, 'tgtType' | 'tgtId' | 'name' | 'pillarenv'>): string {
  return JSON.stringify([place.tgtType, place.tgtId, place.name, place.pillarenv]);
}
