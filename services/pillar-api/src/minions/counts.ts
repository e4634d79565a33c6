import {
  createMergeStrategyLookup,
  DEFAULT_MERGE_KEY,
  LIMITS,
  MERGE_OPTIONS_PILLAR,
  minionEnv,
  parseEnv,
  parseLookupPillarName,
  toLookupPillarName,
} from '@colonnade/contracts';
import type { Clock, MinionRecord, PillarRecord } from '@colonnade/estate-store';
import { AUTO_ENV, type CollectionTree, resolveMergeStrategy, resolveScopes } from '@colonnade/merge';
import { isMapping, orderedEntries, toOrderedObject, type Value } from '@colonnade/value';
import { indexCollections } from '../estate/collection-index.ts';
import type { Estate } from '../estate/estate.ts';
import { batchKeys } from '../estate/key-batches.ts';
import { readClockAndChangedKeys } from '../estate/read-snapshot.ts';
import type { RowPage } from '../http/pagination.ts';
import type { MergeAccess } from './merge-access.ts';
import { createPillarRecipientReader } from './reach.ts';

type Counts = Awaited<ReturnType<typeof countMinions>>;
type CountsSnapshot<T> = { clock: Clock; counts: T };
export type MinionCountsByMaster = CountsSnapshot<ReadonlyMap<string, number>>;

export function createMinionCounter(estate: Pick<Estate, 'store'>): () => Promise<Counts> {
  const count = cacheCounts(estate, countMinions);
  return async () => (await count()).counts;
}

/** Returns a function that counts each master's minions from an index, which is much faster than reading them. */
export function createPerMasterMinionCounter(
  estate: Pick<Estate, 'store'>,
): () => Promise<MinionCountsByMaster> {
  return cacheCounts(estate, async (store) => {
    const sizes = new Map<string, number>();
    for (const { id } of await store.listMasters()) sizes.set(id, await store.countMinions({ master: id }));
    return sizes;
  });
}

/** The returned function recounts only after a minion, master or collection has changed. */
function cacheCounts<T>(
  estate: Pick<Estate, 'store'>,
  count: (store: Estate['store']) => Promise<T>,
): () => Promise<CountsSnapshot<T>> {
  let last: CountsSnapshot<T> | undefined;
  return async () => {
    const previous = last;
    const { clock, changed } = await readClockAndChangedKeys(estate.store, previous?.clock);
    const isUnaffected = changed !== 'all' && changed.every((key) => /^(?:scope|task|inventory):/u.test(key));
    const counts = isUnaffected && previous !== undefined ? previous.counts : await count(estate.store);
    last = { clock, counts };
    return last;
  };
}

/** Counts minions in total, per master, and per collection including its descendants. Reads each minion once. */
async function countMinions(store: Estate['store']) {
  const allCollections = await store.listCollections();
  const { tree } = indexCollections(allCollections);
  const masters = new Map((await store.listMasters()).map(({ id }) => [id, 0]));
  const collections = new Map(allCollections.map(({ id }) => [id, 0]));
  let minions = 0;
  await forEachRow(
    (page) => store.listMinions({}, page),
    (minion) => {
      minions += 1;
      masters.set(minion.master, (masters.get(minion.master) ?? 0) + 1);
      for (const id of new Set(minion.collections.flatMap(tree.branch)))
        collections.set(id, (collections.get(id) ?? 0) + 1);
    },
  );
  const toList = (counts: Map<string, number>) => [...counts].map(([id, count]) => ({ id, minions: count }));
  return { minions, masters: toList(masters), collections: toList(collections) };
}

/**
 * Counts the minions that a pillar reaches, and how many of them get an override that replaces it entirely.
 * @param access counts a minion as withheld if a team may not see its merge, or the scope that could override the pillar
 */
export async function measurePillarImpact(
  store: Estate['store'],
  pillar: PillarRecord,
  access?: MergeAccess,
) {
  const requestedEnv = pillar.tgtType === 'root' ? `${AUTO_ENV},${pillar.pillarenv}` : AUTO_ENV;
  const listScopes = createScopeFinder(requestedEnv, indexCollections(await store.listCollections()).tree);
  // A later scope's shared value overrides an environment's, which only the masters that list the environment serve.
  const lookup = parseLookupPillarName(pillar.name);
  const sharedName = lookup === undefined ? pillar.name : toLookupPillarName({ name: lookup.name });
  const masters = lookup?.env === undefined ? [] : await store.listMasters();
  const unserved = new Set(
    masters.filter(({ envs }) => !envs.includes(lookup?.env ?? '')).map(({ id }) => id),
  );
  const isUnreadable = (scope: string) => {
    const env = parseEnv(scope);
    return env.kind === 'collection' && access?.lookupCollections.has(env.collectionId) === true;
  };
  // A team mustn't learn which lookup secrets an unreadable scope has.
  const hidesRivals = access !== undefined && lookup !== undefined;
  const { competingScopes, options, load } = createRivalReader(store, pillar.name, sharedName);
  const mayCompete = (scope: string) => competingScopes.has(scope) || (hidesRivals && isUnreadable(scope));
  const readRecipients = await createPillarRecipientReader(store, pillar);
  const readPage: typeof readRecipients = async (page) => {
    const recipients = await readRecipients(page);
    await load(recipients.rows.flatMap(({ minion }) => listScopes(minion)));
    return recipients;
  };
  const overrides: { master: string; minion_id: string; pillarenv: string }[] = [];
  const impact = { reached: 0, overridden: 0, overrides };
  let withheld = 0;
  let merged = 0;
  await forEachRow(readPage, ({ minion }) => {
    if (unserved.has(minion.master)) return;
    impact.reached += 1;
    if (access?.canSee(minion) === false) {
      withheld += 1;
      return;
    }
    const scopes = listScopes(minion);
    const ownIndex = scopes.indexOf(pillar.pillarenv);
    const pillarenv = scopes.slice(ownIndex + 1).findLast(mayCompete);
    // The merge options of all scopes are combined, name by name.
    if (ownIndex === -1 || pillarenv === undefined || pillar.name === MERGE_OPTIONS_PILLAR) return;
    const mergeOption = createMergeStrategyLookup(scopes.flatMap((scope) => options.get(scope) ?? []))(
      sharedName,
    );
    if (resolveMergeStrategy(sharedName, mergeOption) !== 'whole') {
      merged += 1;
      return;
    }
    if (isUnreadable(pillarenv)) {
      withheld += 1;
      return;
    }
    impact.overridden += 1;
    if (overrides.length < LIMITS.pageRows)
      overrides.push({ master: minion.master, minion_id: minion.id, pillarenv });
  });
  return {
    ...impact,
    ...(withheld > 0 && { withheld }),
    ...(merged > 0 && lookup === undefined && { merged }),
  };
}

/** Collects, among the scopes that are passed to `load`, those that have either name, and their merge options. */
function createRivalReader(store: Estate['store'], name: string, sharedName: string) {
  const competingScopes = new Set<string>();
  const options = new Map<string, Value>();
  const loaded = new Set<string>();
  const names = [name, sharedName, MERGE_OPTIONS_PILLAR];
  // Keep only the entries that matter, because every minion may have options of its own.
  const pickOptions = (value: Value) =>
    toOrderedObject(
      isMapping(value)
        ? orderedEntries(value).filter(([key]) => key === sharedName || key === DEFAULT_MERGE_KEY)
        : [],
    );
  async function load(scopes: readonly string[]): Promise<void> {
    for await (const pillarenv of batchKeys(new Set(scopes).difference(loaded))) {
      for (const scope of pillarenv) loaded.add(scope);
      for (const pillar of await store.pickPillars({ pillarenv, name: names })) {
        if (pillar.name === MERGE_OPTIONS_PILLAR) options.set(pillar.pillarenv, pickOptions(pillar.value));
        else competingScopes.add(pillar.pillarenv);
      }
    }
  }
  return { competingScopes, options, load };
}

/**
 * Returns a function that lists a minion's scopes in merge order. The shared scopes are computed once for each distinct
 * master and set of memberships.
 */
function createScopeFinder(pillarenv: string, tree: CollectionTree): (minion: MinionRecord) => string[] {
  const byMemberships = new Map<string, readonly string[]>();
  return (minion) => {
    // A collection may have been created since the tree was read.
    const collections = minion.collections.filter((id) => tree.get(id) !== undefined);
    const key = `${minion.master} ${collections.join(',')}`;
    const shared =
      byMemberships.get(key) ??
      resolveScopes(pillarenv, { ...minion, collections }, tree).scopes.slice(0, -1);
    byMemberships.set(key, shared);
    return [...shared, minionEnv(minion.id, minion.master)];
  };
}

/** Yields between pages so that other requests are not starved. */
export async function forEachRow<T>(
  read: (page: { after: string | undefined; limit: number }) => Promise<RowPage<T, string>>,
  visit: (row: T) => void,
): Promise<void> {
  let after: string | undefined;
  do {
    const { rows, next } = await read({ after, limit: LIMITS.pageRows });
    for (const row of rows) visit(row);
    after = next;
  } while (after !== undefined);
}
