// Finds the minions whose lookups get one value of a secret, and those that use it.

import {
  getLookupName,
  isServiceMember,
  type Lookup,
  type LookupAudience,
  minionTarget,
  type Place,
} from '@colonnade/contracts';
import type { EstateStore, EstateView, PillarDraft, PillarRecord } from '@colonnade/estate-store';
import { BASE_ENV, toLayeredPillarKeys } from '@colonnade/merge';
import { formatMinionKey, type ReachedMinion, type ReachReader } from '../minions/reach.ts';
import { createMinionLookupReader, readPossibleUsers, type SecretUseStore } from '../minions/secret-use.ts';
import { resolveLookupInScopes } from './environment-lookups.ts';
import { type RecordDiff, readRecordDiff } from './estate-diff.ts';
import { KEYS_PER_QUERY } from './key-batches.ts';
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

  return {
    /** Lists the minions that may use the value, if they have it, as `master/id`. */
    async listPossibleUsers(collections: readonly string[] | undefined): Promise<string[]> {
      return [...(await readPossibleUsers(store, dependentNames, collections))];
    },
    /** Counts those of the minions that can look the value up, and returns their use by `master/id`. */
    async add(minions: readonly MinionMemberships[]): Promise<Map<string, Use>> {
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
  const audience = createLookupAudienceReader({ store, view, diff, graph, canRead }, [pillar]);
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
  } while (after !== undefined && (isFirst || rows.length <= page.limit));
  const last = rows.length > page.limit ? rows[page.limit - 1] : undefined;
  return {
    rows: rows.slice(0, page.limit),
    next: last && formatMinionKey(last.minion),
    summary: isFirst ? audience.result() : undefined,
  };
}
