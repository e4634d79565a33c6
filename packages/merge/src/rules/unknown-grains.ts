// A rule treats a grain that the inventory lacks as absent. If nobody looked for that grain, this may add the very
// minion that the rule was meant to exclude, so that minion gets no pillar.
import {
  type CollectionRule,
  ColonnadeError,
  type InventoryFacts,
  isGrainKnown,
  listExcludingFields,
} from '@colonnade/contracts';
import type { CollectionRecord, MinionRecord } from '@colonnade/contracts/records';
import { parseValue } from '@colonnade/value';
import { type CandidateMinion, evaluateRule, matchesRule } from './evaluate.ts';

/** A rule adds a minion to `collection`, but might not if these grains were known. */
export type UndecidedMembership = { collection: string; grains: string[] };

type Minion = Pick<MinionRecord, 'master' | 'id' | 'byRule'>;
type Collection = Pick<CollectionRecord, 'rule'>;
type Collections = { get(id: string): Collection | undefined };

/**
 * A minion without an inventory has none, because no rule on a grain adds it.
 * @param readFacts is called only if one of the minion's rules could match through a missing grain
 */
export function findUndecidedMemberships(
  { master, id, byRule = [] }: Minion,
  collections: Collections,
  readFacts: () => InventoryFacts | undefined,
): UndecidedMembership[] {
  return byRule.flatMap((collection) => {
    const rule = getRuleOnMissingGrains(collections.get(collection));
    const facts = rule && readFacts();
    if (rule === undefined || facts === undefined || !matchesRule(rule, { master, id, facts })) return [];
    const isKnown = (field: string) => {
      const grain = getGrainName(field);
      return grain === undefined || isGrainKnown(facts, grain);
    };
    const grains = [...new Set(listDecidingGrains(rule, { master, id, facts, isKnown }))];
    return grains.length === 0 ? [] : { collection, grains };
  });
}

/** @throws ColonnadeError `value_invalid` */
export function assertMembershipsDecided(...args: Parameters<typeof findUndecidedMemberships>): void {
  const [membership] = findUndecidedMemberships(...args);
  if (membership !== undefined)
    throw new ColonnadeError('value_invalid', describeUndecidedMembership(membership, 'this minion'), {
      reason: 'unknown_grain',
    });
}

/** @param minions a phrase for the minions that the rule adds */
export function describeUndecidedMembership(
  { collection, grains }: UndecidedMembership,
  minions: string,
): string {
  const names = grains.join(', ');
  const subject = grains.length === 1 ? `the grain ${names} is` : `the grains ${names} are`;
  return `the rule of ${collection} matches ${minions} only because ${subject} unknown. Add ${names} to the master's inventory_grains (which needs inventory_token_file), restart salt-master and run "salt-run colonnade.inventory", or change the rule`;
}

/** Whether a missing grain can make the collection's rule match. No other rule leaves a membership undecided. */
export function canMatchMissingGrain(collection: Collection | undefined): boolean {
  return getRuleOnMissingGrains(collection) !== undefined;
}

/** Stored records are immutable, and every merge asks about each of its minion's rules. */
const ruleCache = new WeakMap<Collection, CollectionRule | undefined>();

function getRuleOnMissingGrains(collection: Collection | undefined): CollectionRule | undefined {
  if (collection?.rule === undefined) return undefined;
  if (!ruleCache.has(collection)) {
    const rule = parseValue(collection.rule) as CollectionRule;
    const excludesByGrain = listExcludingFields(rule).some((field) => getGrainName(field) !== undefined);
    ruleCache.set(collection, excludesByGrain ? rule : undefined);
  }
  return ruleCache.get(collection);
}

/** Lists the unknown grains that the rule's result depends on. */
function listDecidingGrains(rule: CollectionRule, candidate: CandidateMinion): string[] {
  if (evaluateRule(rule, candidate) !== undefined) return [];
  if ('field' in rule) return [getGrainName(rule.field) ?? rule.field];
  const parts = 'not' in rule ? [rule.not] : 'all' in rule ? rule.all : rule.any;
  return parts.flatMap((part) => listDecidingGrains(part, candidate));
}

function getGrainName(field: string): string | undefined {
  return /^properties\.grains\.([^.]+)/u.exec(field)?.[1];
}
