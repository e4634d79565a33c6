// Finds the minions that can obtain a pillar today, and those that could by changing their grains.
import { setImmediate } from 'node:timers/promises';
import { type CollectionRule, minionEnv, parseEnv } from '@colonnade/contracts';
import type { CollectionRecord, MasterRecord, MinionRecord, PillarRecord } from '@colonnade/estate-store';
import {
  assumeChosenFields,
  BASE_ENV,
  createRuleMatcher,
  isInventoryField,
  listRuleFields,
} from '@colonnade/merge';
import { indexCollections } from '../estate/collection-index.ts';
import { type Estate, iterateRows } from '../estate/estate.ts';
import { parseRule } from '../minions/membership/rule.ts';
import type { Audience, Delivery, DeliveryIndex } from './deliveries.ts';

/** `byRule` is set if the minion would first have to join that collection by changing its grains. */
export type HostAccess = { deliveries: readonly Delivery[]; byRule?: string | undefined };

export type HostSearch = {
  /** The collections whose members are in one of the audiences that matter. */
  joinable: ReadonlySet<string>;
  /** Yields each registered minion that can obtain the pillar, or could. */
  scan(): AsyncGenerator<{ minion: MinionRecord } & HostAccess>;
  /** The masters on which a minion with a suitable ID and inventory would get the pillar without being added to anything. */
  openToNewMinions: readonly MasterRecord[];
  /** The masters whose inventories can decide who gets it. */
  openToInventories: ReadonlySet<string>;
};

type Rule = { id: string; rule: CollectionRule };

/** @param isTrusting whether a merger lets minions request any scope */
export function createHostSearch(
  store: Estate['store'],
  fleet: { collections: readonly CollectionRecord[]; masters: readonly MasterRecord[] },
  pillar: PillarRecord,
  index: DeliveryIndex,
  isTrusting: boolean,
): HostSearch {
  const { tree, withDescendants } = indexCollections(fleet.collections);
  const joinable = withDescendants(
    fleet.collections.map(({ id }) => id).filter((id) => index.all.has(`collection ${id}`)),
  );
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

  const toAudiences = (ids: readonly string[]) =>
    ids.flatMap((id) => (joinable.has(id) ? tree.branch(id) : [])).map((id) => `collection ${id}` as const);
  const keepRelevant = (audiences: readonly Audience[]) =>
    [...new Set(audiences)].filter((audience) => index.all.has(audience));
  const byMaster = new Map(
    fleet.masters.map(({ id, envs }) => {
      const ruleIds = matchByMaster(id);
      const given = keepRelevant([BASE_ENV, ...envs].map((env) => `env ${env}` as const));
      return [id, { given, ruleIds, forged: keepRelevant(toAudiences(ruleIds)) }];
    }),
  );

  const evaluate = (master: string, own: Audience[], idRuleIds: string[]): HostAccess => {
    const { given = [], ruleIds = [], forged = [] } = byMaster.get(master) ?? {};
    const audiences = isTrusting ? [...index.all] : [...given, ...own];
    const deliveries = index.find(audiences);
    if (deliveries.length > 0) return { deliveries };
    const forgedDeliveries = index.find([...audiences, ...forged, ...toAudiences(idRuleIds)]);
    if (forgedDeliveries.length === 0) return { deliveries };
    const candidates = [...ruleIds, ...idRuleIds];
    // It may take two rules: one for the secret, and one for a pillar that refers to it.
    const sufficient = candidates.find((id) => index.find([...audiences, ...toAudiences([id])]).length > 0);
    return { deliveries: forgedDeliveries, byRule: sufficient ?? candidates[0] };
  };

  async function* scan() {
    const verdicts = new Map<string, HostAccess>();
    const judge = (master: string, own: Audience[], idRuleIds: string[]) => {
      const key = `${master}\n${own}\n${idRuleIds}`;
      const verdict = verdicts.get(key) ?? evaluate(master, own, idRuleIds);
      verdicts.set(key, verdict);
      return verdict;
    };
    for await (const minion of readCandidates(store, pillar, isTrusting)) {
      const { master, id, collections } = minion;
      const own = keepRelevant([...toAudiences(collections), `minion ${minionEnv(id, master)}`]);
      const withoutId = judge(master, own, []);
      const verdict = withoutId.deliveries.length > 0 ? withoutId : judge(master, own, matchById(master, id));
      if (verdict.deliveries.length > 0) yield { minion, ...verdict };
    }
  }

  const forgeableIds = new Set(forgeable.map(({ id }) => id));
  const isDeliverable = index.find(index.all).length > 0;
  const newMinionRules = new Map(fleet.masters.map(({ id }) => [id, matchNewMinion(id)]));
  return {
    scan,
    joinable: isDeliverable ? joinable : new Set(),
    openToNewMinions: fleet.masters.filter(
      ({ id }) => evaluate(id, toAudiences(newMinionRules.get(id) ?? []), []).deliveries.length > 0,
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
): AsyncGenerator<MinionRecord> {
  const env = parseEnv(pillarenv);
  if (env.kind === 'minion' && !isTrusting) {
    const minion = await store.getMinion(env.master, env.minionId);
    if (minion !== undefined) yield minion;
    return;
  }
  yield* iterateRows(async (page) => {
    // Yield between pages so that other requests are not starved.
    await setImmediate();
    return await store.listMinions({}, page);
  });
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
