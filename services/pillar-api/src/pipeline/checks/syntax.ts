// Earlier releases fail on newer markers, rule operators and merge options, so reject them while one is running.
import type { Bus } from '@colonnade/bus';
import {
  conditionsOf,
  defaultStrategyIn,
  MERGE_OPTIONS,
  readOutline,
  usesNewerOperators,
} from '@colonnade/contracts';
import type { EstateStore, Mutation } from '@colonnade/estate-store';
import { newValueOf, pidOf, pillarAfter } from '../../effects/mutated.ts';
import { requireUpgraded } from '../../estate/upgraded.ts';
import { readRule } from '../../minions/membership/rule.ts';
import type { Check, CheckParts } from './check.ts';

export const syntax: Check = {
  name: 'syntax',
  finds: 'syntax that a running service of an earlier release cannot read',
  reads: 'records',
  run: ({ checkSyntax }, { mutations }) => checkSyntax(mutations).then(() => []),
};

type Ability = Parameters<typeof requireUpgraded>[1];
type Store = Pick<EstateStore, 'getPillar'>;

/** Listing the services means waiting for slow replies, so the result is reused for this many milliseconds. */
const TRUSTED_MS = 10_000;

/** The returned function throws ColonnadeError `conflict` | `bus_unavailable`. */
export function createSyntaxCheck(bus: Pick<Bus, 'listServices'>, store: Store): CheckParts['checkSyntax'] {
  const trustedUntilMs = new Map<Ability, number>();
  const isTrusted = (ability: Ability) => performance.now() < (trustedUntilMs.get(ability) ?? 0);
  async function demand(ability: Ability, used: string | undefined): Promise<void> {
    if (used === undefined) return;
    await requireUpgraded(bus, ability, `cannot read ${used}`);
    trustedUntilMs.set(ability, performance.now() + TRUSTED_MS);
  }
  return async (mutations) => {
    if (!isTrusted('matching')) await demand('matching', await findMatchingSyntax(store, mutations));
    // A service that has the later ability has the earlier one too.
    if (!isTrusted('matching') && !isTrusted('markers'))
      await demand('markers', mutations.map(markerSyntaxIn).find(Boolean));
  };
}

async function findMatchingSyntax(store: Store, mutations: readonly Mutation[]): Promise<string | undefined> {
  for (const mutation of mutations) {
    const rule = ruleIn(mutation);
    if (rule && conditionsOf(rule).some(({ op }) => op === 'like')) return 'a rule with like';
    if (defaultStrategyIn(newValueOf(mutation)) === undefined) continue;
    const before = await store.getPillar(pidOf(mutation) ?? '');
    if (pillarAfter(mutation, before)?.name === MERGE_OPTIONS) return 'a default merge strategy';
  }
  return undefined;
}

function markerSyntaxIn(mutation: Mutation): string | undefined {
  const rule = ruleIn(mutation);
  if (rule && usesNewerOperators(rule)) return 'a rule with not, gt, ge, lt or le';
  const outline = readOutline(newValueOf(mutation));
  if (outline?.grains.length) return 'references to grains';
  return outline?.hasRemovals ? 'the marker !remove' : undefined;
}

function ruleIn(mutation: Mutation) {
  const isOfCollection = mutation.kind === 'collection.put' || mutation.kind === 'collection.rule';
  return isOfCollection && typeof mutation.rule === 'string' ? readRule(mutation.rule) : undefined;
}
