import { ColonnadeError, decodeTree, LIMITS, zInventoryFacts } from '@colonnade/contracts';
import { getExplicitCollections, joinMemberships, type MinionRecord } from '@colonnade/estate-store';
import { type CandidateMinion, getRuleSet, limitRuleMemberships, type RuleSet } from '@colonnade/merge';
import { compareCodePoints } from '@colonnade/value';
import type { Estate } from '../../estate/estate.ts';
import { buildMinionEvent } from '../../estate/estate-events.ts';
import { type ChangeEvaluation, createRequestlessActor } from '../../estate/pipeline-types.ts';
import { type MinionWithFacts, readMinionsWithFacts } from './candidates.ts';

type Store = Estate['store'];
type MembershipUpdate = MinionWithFacts & { collections: readonly string[] };

/** The maximum number of attempts when concurrent changes keep interfering. */
const MAX_ATTEMPTS = 20;

/** Returns the rule-based memberships of a minion that has no explicit ones, sorted by ID. */
export async function findRuleMemberships(
  store: Pick<Store, 'listCollections'>,
  candidate: CandidateMinion,
): Promise<readonly string[]> {
  return limitRuleMemberships([], (await readRules(store)).findMatches(candidate));
}

/**
 * Returns an imported minion's rule-based memberships before its facts are known.
 * @param minion the minion with its new explicit memberships
 */
export function computeImportedMemberships(
  ruleSet: RuleSet,
  minion: CandidateMinion & Pick<MinionRecord, 'collections'>,
  byRule: readonly string[] = [],
): string[] | undefined {
  const matchedIds = [...new Set([...byRule, ...ruleSet.findMatches(minion)])].sort(compareCodePoints);
  const joined = limitRuleMemberships(minion.collections, matchedIds);
  return joined.length === 0 ? undefined : joined;
}

/**
 * Updates a minion's rule-based memberships from its inventory and the rules. Call it after changing either. It checks
 * again after writing, so that the later of two concurrent changes wins.
 * @throws ColonnadeError `conflict` if they keep changing
 */
export async function reconcileMinion(
  estate: Estate,
  master: string,
  id: string,
  author: string,
): Promise<void> {
  let reconciledVersion = '';
  for (let i = 0; i < MAX_ATTEMPTS; i++) {
    const ruleSet = await readRules(estate.store);
    const minion = await estate.store.getMinion(master, id);
    const inventory = await estate.store.getInventory(master, id);
    if (minion === undefined) return;
    const currentVersion = `${ruleSet.mark} ${inventory?.tick ?? ''}`;
    if (currentVersion === reconciledVersion) return;
    const matched = matchRules(
      { minion, facts: inventory && decodeTree(zInventoryFacts, inventory.facts) },
      ruleSet,
    );
    if (!changesMemberships(matched) || (await tryWrite(estate, [matched], author)))
      reconciledVersion = currentVersion;
  }
  throw new ColonnadeError('conflict', 'rule-based memberships kept changing; try again');
}

/**
 * Updates the memberships of all minions after a rule change, repeating until nothing is left to change.
 * @param keys limits the work to these minions
 * @returns the number of minions changed
 * @throws ColonnadeError `conflict`
 */
export async function reconcileMemberships(
  estate: Estate,
  author: string,
  keys?: readonly string[],
): Promise<number> {
  let changed = 0;
  for (let i = 0; i < MAX_ATTEMPTS; i++) {
    const changes = await findChanges(estate.store, keys);
    if (changes.length === 0) return changed;
    for (let offset = 0; offset < changes.length; offset += LIMITS.batchPillars) {
      const batch = changes.slice(offset, offset + LIMITS.batchPillars);
      // A concurrent change to one minion fails the whole batch, so fall back to one minion at a time.
      if (await tryWrite(estate, batch, author)) changed += batch.length;
      else
        for (const change of batch)
          await reconcileMinion(estate, change.minion.master, change.minion.id, author);
    }
  }
  throw new ColonnadeError('conflict', 'rule-based memberships kept changing; try again');
}

async function findChanges(store: Store, keys: readonly string[] | undefined): Promise<MembershipUpdate[]> {
  const ruleSet = await readRules(store);
  const changes: MembershipUpdate[] = [];
  for await (const page of readMinionsWithFacts(
    store,
    keys,
    ({ byRule }) => ruleSet.hasRules || byRule !== undefined,
  ))
    changes.push(...page.map((candidate) => matchRules(candidate, ruleSet)).filter(changesMemberships));
  return changes;
}

async function readRules(store: Pick<Store, 'listCollections'>): Promise<RuleSet> {
  return getRuleSet(await store.listCollections());
}

/** Returns the rule-based memberships that a minion should have. `matchedIds` also has the matches that it can't use. */
export function matchRules(
  { minion, facts }: MinionWithFacts,
  ruleSet: RuleSet,
): MembershipUpdate & { matchedIds: readonly string[] } {
  const matchedIds = ruleSet.findMatches({ master: minion.master, id: minion.id, facts });
  return {
    minion,
    facts,
    matchedIds,
    collections: limitRuleMemberships(getExplicitCollections(minion), matchedIds),
  };
}

export function changesMemberships({ minion, collections }: MembershipUpdate): boolean {
  return collections.join() !== (minion.byRule ?? []).join();
}

/**
 * Builds the write that sets rule-based memberships. A tick of 0 means that the minion is written earlier in the same
 * change.
 */
export function buildMembershipWrite(changes: readonly MembershipUpdate[]): ChangeEvaluation['ruled'] {
  return {
    records: changes.map(({ minion: before, collections }) => {
      const { byRule: _, ...rest } = before;
      const after = { ...rest, ...joinMemberships(getExplicitCollections(before), collections) };
      return { kind: 'minion', id: before.id, master: before.master, before, after };
    }),
    mutations: changes.map(({ minion: { master, id, tick }, collections }) => {
      return { kind: 'minion.ruled', master, id, expect: tick || undefined, collections };
    }),
    events: changes.map(({ minion, facts, collections }) => {
      const updatedMinion = { ...minion, collections: [...collections, ...getExplicitCollections(minion)] };
      return buildMinionEvent('minion.updated', updatedMinion, facts);
    }),
  };
}

/** @returns false if any of the minions has changed since it was read */
async function tryWrite(
  estate: Estate,
  changes: readonly MembershipUpdate[],
  author: string,
): Promise<boolean> {
  try {
    // The write that changed the rule or inventory has already passed the guard.
    await estate.submit({
      door: 'automatic',
      actor: createRequestlessActor(author),
      ...buildMembershipWrite(changes),
    });
    return true;
  } catch (error) {
    if (!isOutdatedError(error)) throw error;
    return false;
  }
}

/** Whether a write may have failed because a minion or collection was changed or deleted after it was read. */
export function isOutdatedError(error: unknown): boolean {
  return (
    error instanceof ColonnadeError &&
    ['precondition_failed', 'not_found', 'unprocessable'].includes(error.code)
  );
}
