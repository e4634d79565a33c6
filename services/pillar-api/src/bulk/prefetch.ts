import { type BulkRecord, ColonnadeError, minionEnv } from '@colonnade/contracts';
import type { EstateStore, PillarRecord } from '@colonnade/estate-store';
import { resolveTarget } from '../estate/target.ts';
import type { ImportLookup, ImportRecord } from './planned-record.ts';

type Store = Pick<EstateStore, 'findPillar' | 'pickPillars' | 'pickMinions' | 'pickInventories'>;

/**
 * Prefetches the stored counterparts of these records in a few queries instead of one or two per record. Minions and
 * inventories are cached in the lookup.
 * @param user the owner of template defaults, unless a record names another
 * @returns a store that serves the prefetched pillars from memory and queries for any others
 * @throws ColonnadeError `unavailable`
 */
export async function prefetchRecords(
  store: Store,
  lookup: ImportLookup,
  records: readonly BulkRecord[],
  user: string,
): Promise<Pick<EstateStore, 'findPillar'>> {
  const minions = records.flatMap((record) => getRecordMinion(record) ?? []);
  await lookup.readMinions(minions, (keys) => store.pickMinions(keys));
  const inventoryKeys = records.flatMap((record) =>
    record.kind === 'inventory' ? `${record.master}/${record.minion_id}` : [],
  );
  lookup.setInventories(await store.pickInventories(inventoryKeys));
  const namesByScope = new Map<string, Set<string>>();
  for (const record of records.filter((candidate) => candidate.kind === 'pillar')) {
    const scope = await findScope(lookup, record, user);
    if (scope !== undefined)
      namesByScope.set(scope, (namesByScope.get(scope) ?? new Set<string>()).add(record.name));
  }
  const pillarsByKey = new Map(
    (await readPillars(store, namesByScope)).map((pillar) => [getPillarKey(pillar), pillar]),
  );
  return {
    findPillar: async (tgtType, tgtId, name, pillarenv) =>
      namesByScope.get(pillarenv)?.has(name)
        ? pillarsByKey.get(getPillarKey({ tgtType, tgtId, name, pillarenv }))
        : await store.findPillar(tgtType, tgtId, name, pillarenv),
  };
}

function getRecordMinion(record: BulkRecord): { master: string; id: string } | undefined {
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
async function findScope(
  lookup: ImportLookup,
  record: ImportRecord<'pillar'>,
  user: string,
): Promise<string | undefined> {
  const minion = getRecordMinion(record);
  if (minion !== undefined) return minionEnv(minion.id, minion.master);
  try {
    return (await resolveTarget(lookup, record, record.user ?? user)).pillarenv;
  } catch (error) {
    if (error instanceof ColonnadeError && !error.retryable) return undefined;
    throw error;
  }
}

/** Scopes that need the same names share a query, so only the requested pillars are read. */
async function readPillars(
  store: Store,
  namesByScope: ReadonlyMap<string, ReadonlySet<string>>,
): Promise<PillarRecord[]> {
  const pillars: PillarRecord[] = [];
  const serializeNames = (scope: string) => JSON.stringify([...(namesByScope.get(scope) ?? [])]);
  for (const [names, pillarenv] of Map.groupBy(namesByScope.keys(), serializeNames))
    pillars.push(...(await store.pickPillars({ pillarenv, name: JSON.parse(names) })));
  return pillars;
}

function getPillarKey(pillar: Pick<PillarRecord, 'tgtType' | 'tgtId' | 'name' | 'pillarenv'>): string {
  return JSON.stringify([pillar.tgtType, pillar.tgtId, pillar.name, pillar.pillarenv]);
}
