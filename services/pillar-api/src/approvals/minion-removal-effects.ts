// A rename or a move deletes one minion and writes another, so the pipeline compares only the new one, with a blank.
// Checks and approvals rely on that comparison. This one is only shown.
import { type Effects, isServiceMember, LIMITS, minionEnv, type Rights } from '@colonnade/contracts';
import { getExplicitCollections, type MinionRecord, type Mutation } from '@colonnade/estate-store';
import { findEffects } from '../effects/effects.ts';
import type { ReferenceCache } from '../effects/reference-cache.ts';
import type { Estate } from '../estate/estate.ts';
import { filterChangesByKind, type RecordChange } from '../estate/pipeline-types.ts';
import { findRuleMemberships } from '../minions/membership/reconcile.ts';
import { formatMinionKey } from '../minions/reach.ts';

type Store = Estate['store'];

/**
 * Shows what the host of a renamed, moved or deleted minion gains and loses, under its current name.
 * @param effects the effects that the pipeline found
 * @returns the same effects if no minion departs
 * @throws ColonnadeError as for `findEffects`
 */
export async function withMinionRemovalEffects(
  store: Store,
  references: ReferenceCache,
  records: readonly RecordChange[],
  effects: Effects,
  viewer?: Rights,
): Promise<{ effects: Effects; notes: string[] }> {
  const minions = filterChangesByKind(records, 'minion');
  const departed = minions.find(({ after }) => after === undefined)?.before;
  if (departed === undefined) return { effects, notes: [] };
  const { before: replaced, after: successor } = minions.find(({ after }) => after !== undefined) ?? {};
  const { mutations, notes } = await (successor
    ? simulateMove(store, departed, successor)
    : simulateDeletion(store, departed));
  const hostEffects = await findEffects(store, references, mutations, {
    viewer,
    minionScopes: [minionEnv(departed.id, departed.master)],
    newMaster: successor?.master,
  });
  // A minion that already has the new name may be another host, so its rows stay.
  const shownEffects = replaced === undefined ? hostEffects : joinEffects(effects, hostEffects);
  return { effects: { ...shownEffects, ...(effects.misfits && { misfits: effects.misfits }) }, notes };
}

/** Mutations that would have the same result without changing the minion's name. They are never written. */
type SimulatedDeparture = { mutations: Mutation[]; notes: string[] };

async function simulateMove(
  store: Store,
  departed: MinionRecord,
  successor: MinionRecord,
): Promise<SimulatedDeparture> {
  const { master, id } = departed;
  const mutations = [buildMinionPut(departed, getExplicitCollections(successor), successor.byRule ?? [])];
  const destination = await store.getMaster(successor.master);
  if (destination)
    mutations.push({ kind: 'master.put', expect: undefined, record: { ...destination, id: master } });
  const inventory = await store.getInventory(successor.master, successor.id);
  if (inventory)
    mutations.push({
      kind: 'inventory.put',
      expect: undefined,
      record: { master, id, facts: inventory.facts },
    });
  const note = `The effects on ${formatMinionKey(departed)} compare its current pillar with the one that it will get as ${formatMinionKey(successor)}.`;
  return { mutations, notes: [note] };
}

async function simulateDeletion(store: Store, departed: MinionRecord): Promise<SimulatedDeparture> {
  const { master, id } = departed;
  if (isServiceMember(departed))
    return {
      mutations: [buildMinionPut(departed, [], [])],
      notes: [`The service ${id} loses all of its pillars.`],
    };
  if ((await store.getMaster(master))?.onUnknownMinion === 'refuse') {
    const note = `${master} refuses unregistered minions, so ${formatMinionKey(departed)} also loses all the pillars that the effects do not list.`;
    return { mutations: [buildMinionPut(departed, [], [])], notes: [note] };
  }
  const note = `If ${formatMinionKey(departed)} asks for its pillar again, it is registered as a new minion without an inventory. The effects compare its current pillar with that one.`;
  const byRule = await findRuleMemberships(store, { master, id, facts: undefined });
  return { mutations: [buildMinionPut(departed, [], byRule)], notes: [note] };
}

function buildMinionPut(
  { master, id, registeredBy }: MinionRecord,
  collections: readonly string[],
  byRule: readonly string[],
): Mutation {
  return { kind: 'minion.put', expect: undefined, record: { master, id, collections, registeredBy }, byRule };
}

function joinEffects(first: Effects, second: Effects): Effects {
  const changes = [...first.changes, ...second.changes];
  const broken = [...first.broken, ...second.broken];
  const partial = (first.withheld_in_part ?? 0) + (second.withheld_in_part ?? 0);
  return {
    affected: first.affected + second.affected,
    changes: changes.slice(0, LIMITS.diffChanges),
    broken: broken.slice(0, LIMITS.diffChanges),
    more: first.more || second.more || Math.max(changes.length, broken.length) > LIMITS.diffChanges,
    ...(partial > 0 && { withheld_in_part: partial }),
  };
}
