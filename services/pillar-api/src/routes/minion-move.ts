import { type Call, ColonnadeError, LIMITS, minionTarget, quantity } from '@colonnade/contracts';
import {
  type MinionRecord,
  type Mutation,
  namedCollections,
  type PillarRecord,
} from '@colonnade/estate-store';
import { holdsSecrets } from '@colonnade/merge';
import { canonicalBytes, type Value } from '@colonnade/value';
import type { Principal } from '../auth/authenticate.ts';
import { requireOn, selectOn } from '../auth/rights.ts';
import { deletionOf } from '../change/pillars.ts';
import type { Estate } from '../estate/estate.ts';
import { minionPath } from '../estate/estate-events.ts';
import { findOrphans, readOwnPillars } from '../generated/find.ts';
import { hasOtherNamesAt, isGenerated } from '../generated/slots.ts';
import { implement, type Route } from '../http/route.ts';
import type { Kms } from '../kms/kms.ts';
import type { MinionKey } from '../minions/reach.ts';
import { relocateValue } from '../secrets/outlines/relocate.ts';
import { resealAll } from '../secrets/seal.ts';
import { minionsOf, viewWritten } from './minions.ts';
import type { Parts } from './parts.ts';

/**
 * A minion goes to another master or id, with its collections and its pillars. Both are part of the AAD, so its secrets
 * are sealed anew. One transaction: all of it is there, or nothing happened.
 */
export function minionMoveRoutes({ estate, kms }: Parts): readonly Route[] {
  const minions = minionsOf(estate);
  return [
    implement('POST /masters/:master/minions/:id/move', async (input) => {
      const { principal, actor, body, call } = input;
      const minion = await minions.findToChange(input);
      const { tick, byRule: _, ...rest } = minion;
      const to = { master: body.master ?? minion.master, id: body.id ?? minion.id };
      const moved = { ...rest, ...to, collections: namedCollections(minion) };
      if (to.id === minion.id && to.master === minion.master) {
        const already = body.id === undefined ? 'belongs to this master' : 'has this id';
        throw new ColonnadeError('conflict', `the minion already ${already}`);
      }
      const before = await checkDestination(estate, to);
      const own = await pillarsToMove(estate, principal, minion);
      for (const pillar of own) await requireOn(principal, 'pillar:write', pillar);
      // The pipeline deletes the generated values that stay behind.
      const pillars = own.filter((pillar) => !hasOtherNamesAt(pillar, placeAt(pillar, to)));
      const values = await sealedFor(kms, principal, pillars, to, call);
      const names = new Set(pillars.map(({ name }) => name));
      const replaced = (await readOwnPillars(estate.store, to)).filter(
        (one) => isGenerated(one) && names.has(one.name),
      );
      const { clock } = await estate.submit({
        door: 'minion',
        actor,
        mutations: [
          { kind: 'minion.put', expect: before?.tick ?? 'absent', record: moved },
          ...replaced.map(deletionOf),
          ...(await inventoryFor(estate, minion, to)),
          ...pillars.map((pillar, i) => movePillar(pillar, to, values[i] as Value)),
          // Refused while a pillar is left, so one that was made meanwhile makes it all fail.
          { kind: 'minion.delete', master: minion.master, id: minion.id, expect: tick },
        ],
        known: [...own, ...replaced],
      });
      const view = await viewWritten(estate, moved, clock);
      return { body: view, location: minionPath(moved) };
    }),
  ];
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
  if (namedCollections(there).length === 0 && (await readOwnPillars(estate.store, there)).every(isGenerated))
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

/**
 * Generated values whose recipe is gone move along if they can, but never stand in the way.
 * @throws ColonnadeError `conflict` for more than one transaction may hold
 */
async function pillarsToMove(estate: Estate, principal: Principal, minion: MinionKey) {
  const sizeOf = (some: readonly PillarRecord[]) =>
    some.reduce((sum, { value }) => sum + canonicalBytes(value).length, 0);
  const fits = (some: readonly PillarRecord[]) =>
    some.length <= LIMITS.batchPillars && sizeOf(some) <= LIMITS.batchBytes;
  const all = await readOwnPillars(estate.store, minion);
  const orphans = new Set(await findOrphans(estate.store, all));
  if (fits(all) && [...orphans].every(await selectOn(principal, 'secret:reveal'))) return all;
  const pillars = all.filter((pillar) => !orphans.has(pillar));
  if (fits(pillars)) return pillars;
  throw new ColonnadeError(
    'conflict',
    `the minion has ${quantity(pillars.length, 'pillar')} of ${sizeOf(pillars)} bytes; at most ${LIMITS.batchPillars} of ${LIMITS.batchBytes} bytes ` +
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
