// Finds the minions that can obtain a pillar today, and those that could by changing their grains.
import { type CollectionRule, isServiceMember, minionEnv, parseEnv, readOutline } from '@colonnade/contracts';
import {
  type CollectionRecord,
  isLiveTask,
  type MasterRecord,
  type MinionRecord,
  type PillarRecord,
} from '@colonnade/estate-store';
import {
  assumeChosenFields,
  createRuleMatcher,
  createScopeFilter,
  isInventoryField,
  listRuleFields,
} from '@colonnade/merge';
import { indexCollections } from '../estate/collection-index.ts';
import { type Estate, iterateRows } from '../estate/estate.ts';
import { parseRule } from '../minions/membership/rule.ts';
import type { Carriers, Delivery } from './carriers.ts';

/** `byRule` is set if the minion would first have to join that collection by changing its grains. */
export type HostAccess = { deliveries: readonly Delivery[]; byRule?: string | undefined };

export type HostSearch = {
  /** The collections that a host could gain the pillar by joining. */
  joinable: ReadonlySet<string>;
  /** Yields each registered minion that can obtain the pillar, or could. */
  scan(): AsyncGenerator<{ minion: MinionRecord } & HostAccess>;
  /** The masters on which a minion with a suitable ID and inventory would get the pillar without being added to anything. */
  openToNewMinions: readonly MasterRecord[];
  /** The masters whose inventories can decide who gets it. */
  openToInventories: ReadonlySet<string>;
};

type Host = Pick<MinionRecord, 'master' | 'id' | 'collections'>;
type Rule = { id: string; rule: CollectionRule };

/** @param isTrusting whether a merger lets minions request any scope */
export function createHostSearch(
  store: Estate['store'],
  fleet: { collections: readonly CollectionRecord[]; masters: readonly MasterRecord[] },
  pillar: PillarRecord,
  { byScope, tasks, findDeliveries }: Carriers,
  isTrusting: boolean,
): HostSearch {
  const { tree, withDescendants } = indexCollections(fleet.collections);
  const nowMs = Date.now();
  const liveTasks = [...tasks.values()].filter((task) => isLiveTask(task, nowMs));
  const listCollections = (carriers: readonly PillarRecord[]) => {
    const ids = new Set(
      carriers.flatMap(({ tgtType, tgtId }) => {
        if (tgtType === 'task') return liveTasks.find(({ id }) => id === tgtId)?.collections ?? [];
        return tgtType === 'collection' ? [tgtId] : [];
      }),
    );
    return withDescendants(fleet.collections.map(({ id }) => id).filter((id) => ids.has(id)));
  };
  const carrying = listCollections([...byScope.values()].flat());
  const outline = readOutline(pillar.value);
  // Joining a referrer's collection gains a host neither a visible pillar nor another minion's generated value.
  const joinable = outline?.hidden && !outline.generated ? carrying : listCollections([pillar]);
  const rules = fleet.collections.flatMap(({ id, rule }) =>
    rule !== undefined && joinable.has(id) ? [{ id, rule: parseRule(rule) }] : [],
  );
  const forgeable = rules.filter(({ rule }) => listRuleFields(rule).some(isInventoryField));
  const matchById = createMatcher(
    forgeable.filter(({ rule }) => testsId(rule)),
    isInventoryField,
  );
  const matchByMaster = createMatcher(
    forgeable.filter(({ rule }) => !testsId(rule)),
    isInventoryField,
  );
  const matchNewMinion = createMatcher(rules, (field) => field !== 'master');

  const masters = new Map(fleet.masters.map((master) => [master.id, master]));
  const rulesByMaster = new Map(fleet.masters.map(({ id }) => [id, matchByMaster(id)]));
  const allScopes = [...byScope.keys()];
  // Every minion may have a carrier of its own, so don't try each of those on every other.
  const sharedScopes = allScopes.filter((scope) => parseEnv(scope).kind !== 'minion');
  const taskMinions = new Set(
    liveTasks.flatMap(({ minions }) => minions.map(({ master, id }) => minionEnv(id, master))),
  );

  const deliver = (minion: Host, joined: readonly string[] = []): Delivery[] => {
    const requester = {
      master: masters.get(minion.master) ?? { envs: [] },
      minion: { ...minion, collections: [...minion.collections, ...joined] },
      tree,
      task: (id: string) => tasks.get(id),
      nowMs,
    };
    const scopes = isTrusting ? allScopes : [...sharedScopes, minionEnv(minion.id, minion.master)];
    const isAllowed = createScopeFilter(requester, isTrusting ? 'trust' : 'entitled');
    return findDeliveries(scopes.filter(isAllowed), requester.master.envs);
  };

  const evaluate = (minion: Host, idRuleIds: string[]): HostAccess => {
    const deliveries = deliver(minion);
    const candidates = [...(rulesByMaster.get(minion.master) ?? []), ...idRuleIds];
    if (deliveries.length > 0 || candidates.length === 0) return { deliveries };
    const forgedDeliveries = deliver(minion, candidates);
    if (forgedDeliveries.length === 0) return { deliveries };
    // It may take two rules: one for the secret, and one for a pillar that refers to it.
    const sufficient = candidates.find((id) => deliver(minion, [id]).length > 0);
    return { deliveries: forgedDeliveries, byRule: sufficient ?? candidates[0] };
  };

  /** Returns the collections of which a minion must already have one, if no grains can get it the pillar's scope. */
  const findRequiredCollections = (): string[] | undefined => {
    if (isTrusting || pillar.tgtType !== 'collection') return undefined;
    const subtree = listCollections([pillar]);
    return forgeable.some(({ id }) => subtree.has(id)) ? undefined : [...subtree];
  };

  async function* scan() {
    const verdicts = new Map<string, HostAccess>();
    const judge = (host: Host, idRuleIds: string[]) => {
      const ownScope = minionEnv(host.id, host.master);
      const isSingledOut = !isTrusting && (byScope.has(ownScope) || taskMinions.has(ownScope));
      const key = `${isSingledOut ? ownScope : host.master}
${host.collections}
${idRuleIds}`;
      const verdict = verdicts.get(key) ?? evaluate(host, idRuleIds);
      verdicts.set(key, verdict);
      return verdict;
    };
    for await (const minion of readCandidates(store, pillar, isTrusting, findRequiredCollections())) {
      const { master, id } = minion;
      const host = { master, id, collections: minion.collections.filter((other) => carrying.has(other)) };
      const withoutId = judge(host, []);
      const verdict = withoutId.deliveries.length > 0 ? withoutId : judge(host, matchById(master, id));
      if (verdict.deliveries.length > 0) yield { minion, ...verdict };
    }
  }

  const forgeableIds = new Set(forgeable.map(({ id }) => id));
  const isDeliverable =
    findDeliveries(
      allScopes,
      fleet.masters.flatMap(({ envs }) => envs),
    ).length > 0;
  const newMinionRules = new Map(fleet.masters.map(({ id }) => [id, matchNewMinion(id)]));
  return {
    scan,
    joinable: isDeliverable ? joinable : new Set(),
    openToNewMinions: fleet.masters.filter(
      ({ id }) =>
        evaluate({ master: id, id: '', collections: newMinionRules.get(id) ?? [] }, []).deliveries.length > 0,
    ),
    openToInventories: new Set(
      [...newMinionRules]
        .filter(([, ids]) => isDeliverable && ids.some((id) => forgeableIds.has(id)))
        .map(([master]) => master),
    ),
  };
}

async function* readCandidates(
  store: Estate['store'],
  { pillarenv }: PillarRecord,
  isTrusting: boolean,
  collections: readonly string[] | undefined,
): AsyncGenerator<MinionRecord> {
  const env = parseEnv(pillarenv);
  if (env.kind === 'minion' && !isTrusting) {
    const minion = await store.getMinion(env.master, env.minionId);
    if (minion !== undefined && !isServiceMember(minion)) yield minion;
    return;
  }
  yield* iterateRows((page) => store.listMinions(collections ? { collections } : {}, page));
}

function testsId(rule: CollectionRule): boolean {
  return listRuleFields(rule).includes('minion_id');
}

/** The matcher indexes a rule by its first condition, and an ID excludes far more minions than a master does. */
function putIdFirst(rule: CollectionRule): CollectionRule {
  return 'all' in rule ? { all: rule.all.toSorted((a, b) => Number(testsId(b)) - Number(testsId(a))) } : rule;
}

/** Returns a function that lists the rules that a minion can match if it chooses these fields. */
function createMatcher(rules: readonly Rule[], isChosen: (field: string) => boolean) {
  const match = createRuleMatcher(
    rules.map(({ id, rule }) => ({ id, rule: putIdFirst(assumeChosenFields(rule, isChosen)) })),
  );
  return (master: string, id = '') => match({ master, id, facts: undefined });
}
