// A request's grains can only stop a pillar, and never choose one. Otherwise a master's token would be enough to join
// any collection that has a rule, without an inventory token and past every protection.
import {
  ColonnadeError,
  decodeTree,
  getFactGrains,
  type InventoryFacts,
  isBuiltFromGrains,
  MERGE_OPTIONS_PILLAR,
  type RequestGrains,
  readOutline,
  withAbsentGrains,
  zRequestGrains,
} from '@colonnade/contracts';
import { getExplicitCollections, joinMemberships, type MinionRecord } from '@colonnade/estate-store';
import {
  dropUnreferencedHiddenKeys,
  type EstateLookup,
  getRuleSet,
  limitRuleMemberships,
  type MergedRecords,
  type MergePlan,
  toLayeredPillarKeys,
  withStoredProperties,
} from '@colonnade/merge';
import { parseValue, type Value, valuesEqual } from '@colonnade/value';
import type { CachedView } from './estate-view.ts';
import { hasGrainReferences, readReferencedGrains } from './read-grains.ts';

type Request = { master: string; minionId: string; grains?: string | undefined };

/**
 * Returns the plan for the stored inventory.
 * @param plan plans the request on a view
 * @throws ColonnadeError `precondition_failed` if the request's grains are known to give another result, or whatever
 * `plan` throws
 */
export function planAndCompareGrains<Plan extends MergePlan>(
  view: CachedView,
  request: Request,
  plan: (view: EstateLookup) => Plan,
): Plan {
  if (request.grains === undefined) return plan(view);
  const planIfDecided = (lookup: EstateLookup) => {
    try {
      return plan(lookup);
    } catch (error) {
      if (
        error instanceof ColonnadeError &&
        (error.reason === 'unknown_grain' || error.reason === 'too_many_collections')
      )
        return undefined;
      throw error;
    }
  };
  const storedPlan = planIfDecided(view);
  assertPlanMatchesGrains(view, { ...request, grains: request.grains }, storedPlan, planIfDecided);
  // Without a plan, this throws the error that says why.
  return storedPlan ?? plan(view);
}

/** An undefined plan stands for a failure that other grains may end: an unknown grain, or too many matching rules. */
function assertPlanMatchesGrains(
  view: CachedView,
  request: Request & { grains: string },
  storedPlan: MergePlan | undefined,
  plan: (view: EstateLookup) => MergePlan | undefined,
): void {
  if (storedPlan?.kind === 'unknown_minion') return;
  const { master, minionId: id } = request;
  const rules = getRuleSet(view.tree().records);
  if (!rules.testsFacts && storedPlan && !hasGrainReferences(storedPlan.merged)) return;
  const minion = view.minion(master, id);
  const sent = parseGrains(request.grains);
  const stored = view.inventory(master, id)?.facts as InventoryFacts | undefined;
  if (minion === undefined || sent === undefined) return;
  if (stored === undefined && sent.only_stored) return;
  // Another program's inventory needn't agree with the grains.
  if (stored !== undefined && !sent.is_sender && !isBuiltFromGrains(stored)) return;

  const facts = sent.is_sender
    ? withAbsentGrains(withStoredProperties(sent.facts, stored), sent.names)
    : withAbsentGrains(overlayFacts(sent, stored), [...sent.names, ...(stored?.absent_grains ?? [])]);
  const isKnown = (field: string) => sent.is_sender || stored !== undefined || coversField(sent, field);
  const supposedView = withInventory(view, minion, facts, rules.findMatches({ master, id, facts, isKnown }));
  const describe = (lookup: EstateLookup, result: MergePlan | undefined) =>
    result?.kind === 'merged' ? listInputs(lookup, request, pickPillars(result.merged, sent.pillars)) : null;
  if (!valuesEqual(describe(view, storedPlan), describe(supposedView, plan(supposedView))))
    throw createMismatchError(sent, stored);
}

function createMismatchError(
  { is_sender }: RequestGrains,
  stored: InventoryFacts | undefined,
): ColonnadeError {
  const problem = stored === undefined ? 'it has no inventory' : 'its inventory has other values';
  const advice = is_sender
    ? "See the master's log for why it could not send them with its inventory_token_file"
    : 'Set the option inventory_token_file, so that Salt sends them';
  return new ColonnadeError(
    'precondition_failed',
    `its pillar depends on its grains, but ${problem}. ${advice}`,
  );
}

/** Grains that no inventory could hold say nothing about the pillar. */
function parseGrains(text: string): RequestGrains | undefined {
  try {
    return decodeTree(zRequestGrains, parseValue(text));
  } catch {
    return undefined;
  }
}

/** Keeps whatever the request says nothing about. */
function overlayFacts({ facts, names }: RequestGrains, stored: InventoryFacts | undefined): InventoryFacts {
  const unlisted = Object.entries(getFactGrains(stored)).filter(([name]) => !names.includes(name));
  const grains = { ...Object.fromEntries(unlisted), ...getFactGrains(facts) };
  return withStoredProperties({ ...stored, ...facts, properties: { grains } }, stored);
}

function coversField({ facts, names }: RequestGrains, field: string): boolean {
  const [first = '', second, grain] = field.split('.');
  if (first !== 'properties') return first in facts;
  return second === 'grains' && (grain === undefined || names.includes(grain));
}

function withInventory(
  view: EstateLookup,
  minion: MinionRecord,
  facts: InventoryFacts,
  matchedIds: readonly string[],
): EstateLookup {
  const { master, id, tick } = minion;
  const explicit = getExplicitCollections(minion);
  const memberships = joinMemberships(explicit, limitRuleMemberships(explicit, matchedIds));
  const received = { receivedBy: '', receivedAtMs: 0, accepted: true, tick };
  return {
    ...view,
    minion: () => ({ ...minion, ...memberships }),
    inventory: () => ({ master, id, facts: facts as Value, ...received }),
  };
}

/** Keeps the named pillars and those that they refer to. Without names, it keeps all. */
function pickPillars(merged: MergedRecords, names: readonly string[] | undefined): MergedRecords {
  if (names === undefined) return merged;
  const picked = new Set([MERGE_OPTIONS_PILLAR, ...names]);
  // The loop also visits the names that are added along the way.
  for (const name of picked) {
    const key = merged.get(name);
    for (const { isSecret, value } of key === undefined ? [] : [key.winner, ...key.overrode])
      for (const target of (isSecret && readOutline(value)?.refersTo) || []) picked.add(target);
  }
  return new Map([...merged].filter(([name]) => picked.has(name)));
}

/** Everything that determines a pillar's values. Secrets are compared by their ciphertext. */
function listInputs(view: EstateLookup, request: Request, merged: MergedRecords): Value {
  const keys = dropUnreferencedHiddenKeys(toLayeredPillarKeys(merged))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, strategy, layers }) => [name, strategy, ...layers.map(({ value }) => value)]);
  return [keys, readReferencedGrains(view, request, merged) ?? null];
}
