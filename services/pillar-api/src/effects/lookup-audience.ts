// Finds the minions whose lookups get one value of a secret, and those that use it.

import {
  getLookupName,
  isServiceMember,
  LOOKUP_PILLAR_PREFIX,
  type Lookup,
  type LookupAudience,
  minionEnv,
  minionTarget,
  type Place,
} from '@colonnade/contracts';
import {
  type BatchLookups,
  type EstateStore,
  type EstateView,
  type PillarDraft,
  type PillarRecord,
  splitMinionKey,
} from '@colonnade/estate-store';
import { BASE_ENV, toLayeredPillarKeys } from '@colonnade/merge';
import { batchKeys, KEYS_PER_QUERY } from '../estate/key-batches.ts';
import { formatMinionKey, type ReachedMinion, type ReachReader } from '../minions/reach.ts';
import { createMinionLookupReader, readPossibleUsers, type SecretUseStore } from '../minions/secret-use.ts';
import {
  findAffectedCollections,
  streamAffectedMinions,
  streamDirectlyAffectedMinions,
} from './affected-minions.ts';
import { resolveLookupInScopes } from './environment-lookups.ts';
import { type RecordDiff, readRecordDiff } from './estate-diff.ts';
import { createLookupScopeReader, type LookupContext } from './lookup-scopes.ts';
import type { ReferenceCache } from './reference-cache.ts';
import { buildReferenceGraph, findReachableNames, type ReferenceGraph } from './reference-graph.ts';
import type { MinionMemberships } from './simulate-mutations.ts';

const MAX_NAMED_USERS = 20;

type Use = 'known' | 'assumed' | 'none';

type AudienceDeps = {
  store: SecretUseStore;
  view: EstateView;
  /** The audience is that after this change. */
  diff: RecordDiff;
  graph: ReferenceGraph;
  /** Other minions aren't counted, and other pillars override nothing. */
  canRead(place: Place): boolean;
};

/**
 * Finds the other scopes that have a pillar which a lookup of these values may draw on. Minions without any of them get
 * the same answer as the rest of their master's.
 * @param values of one lookup secret
 * @param replaced the stored pillars that the values replace
 * @returns undefined if they are not known, because only lookup secrets have an index by name
 */
export async function findRivalScopes(
  store: Pick<BatchLookups, 'pickPillars'>,
  graph: ReferenceGraph,
  values: readonly PillarDraft[],
  replaced: readonly PillarDraft[],
): Promise<Set<string> | undefined> {
  const graphs = [graph, buildReferenceGraph(values)];
  const valueNames = values.map(({ name }) => name);
  const names = [...findReachableNames(graphs, 'targets', valueNames)];
  if (!names.every(getLookupName)) return undefined;
  const scopes = new Set(values.map(({ pillarenv }) => pillarenv));
  for (const name of names) {
    const range = { from: name, upTo: name, begins: LOOKUP_PILLAR_PREFIX };
    for (const pillar of await store.pickPillars({ tgtType: ['root', 'collection', 'minion'], name: range }))
      if (!replaced.some(({ pid }) => pid === pillar.pid)) scopes.add(pillar.pillarenv);
  }
  scopes.delete(values[0]?.pillarenv ?? '');
  return scopes;
}

/** @param values of one lookup secret. A minion counts if it gets any of them */
export function createLookupAudienceReader(
  { store, view, diff, graph, canRead }: AudienceDeps,
  values: readonly PillarDraft[],
) {
  const graphs = [graph, buildReferenceGraph(diff.pillars.added)];
  const pids = new Set(values.map(({ pid }) => pid));
  const name = getLookupName(values[0]?.name ?? '') ?? '';
  const dependents = [
    ...findReachableNames(
      graphs,
      'referrers',
      values.map((value) => value.name),
    ),
  ].filter(getLookupName);
  const dependentNames = new Set(dependents.flatMap((pillarName) => getLookupName(pillarName) ?? []));
  const readContexts = createLookupScopeReader(
    view,
    diff,
    findReachableNames(graphs, 'targets', dependents),
    canRead,
  );
  const getsValue = (lookup: Lookup, { scopes, masterEnvs }: LookupContext) => {
    const resolution = resolveLookupInScopes(lookup, scopes[1], masterEnvs[1]);
    return (
      resolution.kind === 'found' &&
      toLayeredPillarKeys(resolution.merged).some(({ layers }) => layers.some(({ pid }) => pids.has(pid)))
    );
  };
  const envsByContext = new WeakMap<LookupContext, (string | undefined)[]>();
  const listEnvs = (context: LookupContext) =>
    envsByContext.getOrInsertComputed(context, () =>
      [BASE_ENV, ...context.masterEnvs[1], undefined].filter((env) => getsValue({ name, env }, context)),
    );
  const readLookups = createMinionLookupReader(store);
  const envs = new Set<string | undefined>();
  const counts = { known: 0, assumed: 0, none: 0 };
  const users: string[] = [];
  let total = 0;
  let possibleUsers: ReadonlySet<string> | undefined;

  /** In a large audience, finding the possible users is cheaper than reading every minion's record. */
  async function readUses(minions: readonly MinionMemberships[]) {
    total += minions.length;
    if (total > KEYS_PER_QUERY) possibleUsers ??= await readPossibleUsers(store, dependentNames, undefined);
    const wanted = minions.filter((minion) => possibleUsers?.has(formatMinionKey(minion)) !== false);
    const uses = await readLookups(wanted);
    return new Map(wanted.map((minion, i) => [formatMinionKey(minion), uses[i]]));
  }

  /** Counts those of the minions that can look the value up, and returns their use by `master/id`. */
  async function add(minions: readonly MinionMemberships[]): Promise<Map<string, Use>> {
    const members = minions
      .filter(({ master, id }) => !isServiceMember({ master }) && canRead(minionTarget(id, master)))
      .map((minion) => ({
        minion,
        stored: minion,
        collections: [minion.collections, minion.collections] as const,
      }));
    const reached = (await readContexts(members)).filter(({ context }) => listEnvs(context).length > 0);
    const uses = await readUses(reached.map(({ member }) => member.minion));
    const useByKey = new Map<string, Use>();
    for (const { member, context } of reached) {
      const key = formatMinionKey(member.minion);
      const isKnown = uses
        .get(key)
        ?.lookups.some((lookup) => dependentNames.has(lookup.name) && getsValue(lookup, context));
      const use = isKnown ? 'known' : uses.get(key)?.isAssumed ? 'assumed' : 'none';
      useByKey.set(key, use);
      counts[use] += 1;
      if (isKnown && users.length < MAX_NAMED_USERS) users.push(key);
      for (const env of listEnvs(context)) envs.add(env);
    }
    return useByKey;
  }

  /**
   * Picks the minions that must be read: the possible users, those with a rival scope, and one more of each master.
   * @returns for each key, the number of unread minions that it stands for, or undefined if all must be read
   */
  async function pickRepresentatives(scopes: readonly string[]): Promise<Map<string, number> | undefined> {
    const reach = findAffectedCollections(diff, scopes);
    if (reach !== 'all' && reach.size === 0) return undefined;
    const rivals = await findRivalScopes(view, graph, values, diff.pillars.removed);
    const rivalReach = rivals && findAffectedCollections(diff, rivals);
    if (rivals === undefined || rivalReach === undefined || rivalReach === 'all') return undefined;
    const collections = reach === 'all' ? undefined : [...reach];
    possibleUsers = await readPossibleUsers(store, dependentNames, collections);
    const rivalMembers =
      rivalReach.size === 0 ? [] : await view.pickMinionKeys({ collections: [...rivalReach] });
    const special = possibleUsers.union(new Set(rivalMembers));
    const picked = new Map<string, number>();
    const firstByMaster = new Map<string, string>();
    for await (const keys of batchKeys(await view.pickMinionKeys({ collections })))
      for (const key of keys) {
        const { master, id } = splitMinionKey(key);
        const target = minionTarget(id, master);
        if (!canRead(target)) continue;
        const isSpecial = special.has(key) || rivals.has(target.pillarenv);
        const representative = isSpecial ? key : firstByMaster.getOrInsert(master, key);
        picked.set(representative, (picked.get(representative) ?? -1) + 1);
      }
    return picked;
  }

  return {
    add,
    /** Counts all minions that have the values' scope. Use it instead of `add`. */
    async addAll(signal?: AbortSignal): Promise<void> {
      const scopes = values.map(({ pillarenv }) => pillarenv);
      const picked = await pickRepresentatives(scopes);
      const pickedScopes = Array.from(picked?.keys() ?? [], splitMinionKey).map(({ master, id }) =>
        minionEnv(id, master),
      );
      const pages = picked
        ? streamDirectlyAffectedMinions(view, diff, pickedScopes)
        : streamAffectedMinions(view, diff, scopes);
      for await (const page of pages) {
        signal?.throwIfAborted();
        const uses = await add(page.map(({ minion }) => minion));
        for (const key of uses.keys()) total += picked?.get(key) ?? 0;
      }
    },
    result: (): LookupAudience => ({
      envs: [...envs]
        .filter((env) => env !== undefined)
        .sort((a, b) => Number(b === BASE_ENV) - Number(a === BASE_ENV)),
      other_envs: envs.has(undefined),
      reached: total,
      users: counts.known,
      assumed_users: counts.assumed,
      minions: [...users],
    }),
  };
}

/**
 * Returns a page of the minions that can look a value up. The first page also sums up all of them.
 * @param read pages through the minions that have the value's scope
 */
export async function readLookupReach(
  {
    store,
    references,
    canRead,
  }: Pick<AudienceDeps, 'canRead'> & {
    store: SecretUseStore & Pick<EstateStore, 'openView'>;
    references: ReferenceCache;
  },
  pillar: PillarRecord,
  read: ReachReader,
  page: Parameters<ReachReader>[0],
) {
  const graph = await references();
  await using view = await store.openView();
  const diff = await readRecordDiff(view, []);
  const createAudience = () => createLookupAudienceReader({ store, view, diff, graph, canRead }, [pillar]);
  let audience = createAudience();
  const isFirst = page.after === undefined;
  const rows: (ReachedMinion & { use: Use })[] = [];
  let { after } = page;
  do {
    const candidates = await read({ after, limit: KEYS_PER_QUERY });
    const uses = await audience.add(candidates.rows.map(({ minion }) => minion));
    for (const row of candidates.rows) {
      const use = uses.get(formatMinionKey(row.minion));
      if (use !== undefined && rows.length <= page.limit) rows.push({ ...row, use });
    }
    after = candidates.next;
  } while (after !== undefined && rows.length <= page.limit);
  if (isFirst && after !== undefined) {
    audience = createAudience();
    await audience.addAll();
  }
  const last = rows.length > page.limit ? rows[page.limit - 1] : undefined;
  return {
    rows: rows.slice(0, page.limit),
    next: last && formatMinionKey(last.minion),
    summary: isFirst ? audience.result() : undefined,
  };
}
