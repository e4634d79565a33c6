import { type Call, ColonnadeError, LIMITS, minionTarget, quantity } from '@colonnade/contracts';
import {
  type MinionRecord,
  type Mutation,
  namedCollections,
  type OutboxDraft,
  type PillarRecord,
} from '@colonnade/estate-store';
import { holdsSecrets } from '@colonnade/merge';
import { canonicalBytes, type Value } from '@colonnade/value';
import type { Principal } from '../auth/authenticate.ts';
import { requireOn } from '../auth/rights.ts';
import type { Estate } from '../estate/estate.ts';
import { minionEvent, minionMovedEvent, pillarMovedEvent } from '../estate/estate-events.ts';
import { readOwnPillars } from '../generated/find.ts';
import { removeGenerated } from '../generated/remove.ts';
import { hasOtherNamesAt, isGenerated, type MinionKey } from '../generated/slots.ts';
import { implement, type Route } from '../http/route.ts';
import type { Kms } from '../kms/kms.ts';
import { putMinion } from '../minions/membership/settle.ts';
import { relocateValue } from '../secrets/outlines/relocate.ts';
import { requireRelocationRights } from '../secrets/outlines/rights.ts';
import { resealAll } from '../secrets/seal.ts';
import { minionPath, minionsOf, requireMemberships, settledView } from './minions.ts';
import type { Parts } from './parts.ts';

/**
 * A minion goes to another master or id, with its collections and its pillars. Both are part of the AAD, so its secrets
 * are sealed anew. One transaction: all of it is there, or nothing happened.
 */
export function minionMoveRoutes({ estate, kms, lifecycle }: Parts): readonly Route[] {
  const minions = minionsOf(estate);

  /** Salt and the hooks know a minion by its id. So they learn of a deletion and a registration, and may refuse it. */
  async function renameEvents(
    minion: MinionRecord,
    renamed: Omit<MinionRecord, 'tick'>,
    { isNew, principal, call }: { isNew: boolean; principal: Principal; call: Call },
  ): Promise<OutboxDraft[]> {
    const facts = await lifecycle.factsOf(minion.master, minion.id);
    await lifecycle.beforeDeletion(minion, facts, principal.sub, call);
    return [
      minionEvent('minion.deleted', minion, facts),
      minionEvent(isNew ? 'minion.registered' : 'minion.updated', renamed, facts),
    ];
  }

  return [
    implement('POST /masters/:master/minions/:id/move', async (input) => {
      const { principal, body, call } = input;
      const minion = await minions.findToChange(input);
      const { tick, byRule: _, ...rest } = minion;
      const to = { master: body.master ?? minion.master, id: body.id ?? minion.id };
      const moved = { ...rest, ...to, collections: namedCollections(minion) };
      const isRenamed = to.id !== minion.id;
      if (!isRenamed && to.master === minion.master) {
        const already = body.id === undefined ? 'belongs to this master' : 'has this id';
        throw new ColonnadeError('conflict', `the minion already ${already}`);
      }
      // Another host may hold the key of the new id, and would get the collections' secrets.
      if (isRenamed) await requireMemberships(principal, [], moved.collections);
      const before = await checkDestination(estate, to);
      const own = await pillarsOf(estate, minion);
      for (const pillar of own) await requireOn(principal, 'pillar:write', pillar);
      const misnamed = own.filter((pillar) => hasOtherNamesAt(pillar, placeAt(pillar, to)));
      const pillars = own.filter((pillar) => !misnamed.includes(pillar));
      const values = await sealedFor(kms, principal, pillars, to, call);
      const dropped = await removeGenerated(estate.store, minion, namesOf(misnamed));
      const replaced = await removeGenerated(estate.store, to, namesOf(pillars));
      const { mutation, written } = await putMinion(estate.store, moved, { before });
      const events = isRenamed
        ? await renameEvents(minion, written, { isNew: before === undefined, principal, call })
        : [minionMovedEvent(written, minion.master)];
      const { clock } = await estate.write({
        by: principal.sub,
        mutations: [
          mutation,
          ...dropped.mutations,
          ...replaced.mutations,
          ...(await inventoryFor(estate, minion, to)),
          ...pillars.map((pillar, i) => movePillar(pillar, to, values[i] as Value)),
          // Refused while a pillar is left, so one that was made meanwhile makes it all fail.
          { kind: 'minion.delete', master: minion.master, id: minion.id, expect: tick },
        ],
        events: [
          ...events,
          ...dropped.events,
          ...replaced.events,
          ...pillars.map((pillar) => movedEvent(pillar, to)),
        ],
      });
      const view = await settledView(estate, moved, clock, principal.sub);
      return { body: view, location: minionPath(moved) };
    }),
  ];
}

function namesOf(pillars: readonly PillarRecord[]): Set<string> {
  return new Set(pillars.map(({ name }) => name));
}

/**
 * A minion that has already asked under its new name was registered there without data. That record is replaced, with
 * the values that were generated for it.
 * @returns that record
 */
async function checkDestination(
  estate: Estate,
  { master, id }: MinionKey,
): Promise<MinionRecord | undefined> {
  if ((await estate.store.getMaster(master)) === undefined)
    throw new ColonnadeError('unknown_master', 'master: no such master', { field: 'master' });
  const there = await estate.store.getMinion(master, id);
  if (there === undefined) return undefined;
  if (namedCollections(there).length === 0 && (await pillarsOf(estate, there)).every(isGenerated))
    return there;
  const how = `the minion ${master}/${id} exists, with collections or pillars of its own: delete or move those first`;
  throw new ColonnadeError('already_exists', how);
}

/** The inventory would be deleted with the old record. If the new record already has one, that one is newer. */
async function inventoryFor(estate: Estate, from: MinionKey, { master, id }: MinionKey): Promise<Mutation[]> {
  const inventory = await estate.store.getInventory(from.master, from.id);
  if (inventory === undefined || (await estate.store.getInventory(master, id)) !== undefined) return [];
  return [{ kind: 'inventory.put', expect: 'absent', record: { master, id, facts: inventory.facts } }];
}

/** @throws ColonnadeError `conflict` for more than one transaction may hold */
async function pillarsOf(estate: Estate, minion: MinionKey): Promise<readonly PillarRecord[]> {
  const pillars = await readOwnPillars(estate.store, minion);
  const bytes = pillars.reduce((sum, { value }) => sum + canonicalBytes(value).length, 0);
  if (pillars.length <= LIMITS.batchPillars && bytes <= LIMITS.batchBytes) return pillars;
  throw new ColonnadeError(
    'conflict',
    `the minion has ${quantity(pillars.length, 'pillar')} of ${bytes} bytes; at most ${LIMITS.batchPillars} of ${LIMITS.batchBytes} bytes ` +
      'can be moved in one transaction: move some elsewhere first (POST /pillars/{pid}/move)',
  );
}

async function sealedFor(
  kms: Kms,
  principal: Principal,
  pillars: readonly PillarRecord[],
  to: MinionKey,
  call: Call,
): Promise<readonly Value[]> {
  const secrets = pillars.filter(holdsSecrets);
  for (const pillar of secrets) await requireRelocationRights(principal, pillar);
  const moves = secrets.map((pillar) => ({ from: pillar, to: placeAt(pillar, to), value: pillar.value }));
  const sealed = (await resealAll(kms, principal, moves, call)).values();
  return await Promise.all(
    pillars.map((pillar) =>
      holdsSecrets(pillar)
        ? (sealed.next().value as Value)
        : relocateValue(kms, principal, pillar, placeAt(pillar, to), call),
    ),
  );
}

function placeAt({ name }: PillarRecord, { master, id }: MinionKey) {
  return { ...minionTarget(id, master), name };
}

function movePillar(pillar: PillarRecord, to: MinionKey, value: Value): Mutation {
  const place = placeAt(pillar, to);
  return { kind: 'pillar.move', pid: pillar.pid, expectTick: pillar.tick, place, value };
}

function movedEvent(pillar: PillarRecord, to: MinionKey): OutboxDraft {
  return pillarMovedEvent('pillar.moved', { ...pillar, ...placeAt(pillar, to) }, pillar);
}
