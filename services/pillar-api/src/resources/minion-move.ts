import { type Call, ColonnadeError, LIMITS, minionEnv, minionTarget, quantity } from '@colonnade/contracts';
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
import { minionMovedEvent, pillarMovedEvent } from '../estate/estate-events.ts';
import { removeGenerated } from '../generated/remove.ts';
import { isGenerated } from '../generated/slots.ts';
import { implement, type Route } from '../http/route.ts';
import type { Kms } from '../kms/kms.ts';
import { relocateValue } from '../secrets/outlines/relocate.ts';
import { requireRelocationRights } from '../secrets/outlines/rights.ts';
import { resealAll } from '../secrets/seal.ts';
import { minionPath, minionsOf, settledView } from './minions.ts';
import type { Parts } from './parts.ts';

/**
 * A minion goes to another master, with its collections and its pillars. The master is part of the AAD, so its secrets are
 * sealed anew. One transaction: all of it is there, or nothing happened.
 */
export function minionMoveRoutes({ estate, kms }: Parts): readonly Route[] {
  const minions = minionsOf(estate);
  return [
    implement('POST /masters/:master/minions/:id/move', async (input) => {
      const { principal, body, call } = input;
      const minion = await minions.findToChange(input);
      const { master: from, id, tick, byRule: _, ...rest } = minion;
      if (body.master === from)
        throw new ColonnadeError('conflict', 'the minion already belongs to this master');
      const expect = await checkDestination(estate, body.master, id);
      const pillars = await pillarsOf(estate, minionEnv(id, from));
      for (const pillar of pillars) await requireOn(principal, 'pillar:write', pillar);
      const values = await sealedFor(kms, principal, pillars, body.master, call);
      const moved = { ...rest, id, collections: namedCollections(minion), master: body.master };
      const replaced = await removeGenerated(estate.store, moved, new Set(pillars.map(({ name }) => name)));
      const { clock } = await estate.write({
        by: principal.sub,
        mutations: [
          { kind: 'minion.put', expect, record: moved },
          ...replaced.mutations,
          ...(await inventoryFor(estate, minion, body.master)),
          ...pillars.map((pillar, i) => movePillar(pillar, body.master, values[i] as Value)),
          // Refused while a pillar is left, so one that was made meanwhile makes it all fail.
          { kind: 'minion.delete', master: from, id, expect: tick },
        ],
        events: [
          minionMovedEvent(moved, from),
          ...replaced.events,
          ...pillars.map((pillar) => movedEvent(pillar, body.master)),
        ],
      });
      const view = await settledView(estate, moved, clock, principal.sub);
      return { body: view, location: minionPath(moved) };
    }),
  ];
}

/**
 * A minion that has already asked its new master was registered there without data. That record is replaced, with
 * the values that were generated for it.
 * @returns what the write must find there
 */
async function checkDestination(estate: Estate, master: string, id: string): Promise<number | 'absent'> {
  if ((await estate.store.getMaster(master)) === undefined)
    throw new ColonnadeError('unknown_master', 'master: no such master', { field: 'master' });
  const there = await estate.store.getMinion(master, id);
  if (there === undefined) return 'absent';
  if (
    namedCollections(there).length === 0 &&
    (await pillarsOf(estate, minionEnv(id, master))).every(isGenerated)
  )
    return there.tick;
  const how =
    'that master has a minion of this id with collections or pillars of its own: delete or move those first';
  throw new ColonnadeError('already_exists', how);
}

/** The inventory would be deleted with the old record. If the new master already has one, that one is newer. */
async function inventoryFor(
  estate: Estate,
  { master: from, id }: MinionRecord,
  master: string,
): Promise<Mutation[]> {
  const inventory = await estate.store.getInventory(from, id);
  if (inventory === undefined || (await estate.store.getInventory(master, id)) !== undefined) return [];
  return [{ kind: 'inventory.put', expect: 'absent', record: { master, id, facts: inventory.facts } }];
}

/** @throws ColonnadeError `conflict` for more than one transaction may hold */
async function pillarsOf(estate: Estate, pillarenv: string): Promise<readonly PillarRecord[]> {
  const query = { since: undefined, scopes: [pillarenv], collections: false, masters: [], minions: [] };
  const pillars = (await estate.store.snapshot(query)).scopes.get(pillarenv) ?? [];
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
  master: string,
  call: Call,
): Promise<readonly Value[]> {
  const secrets = pillars.filter(holdsSecrets);
  for (const pillar of secrets) await requireRelocationRights(principal, pillar);
  const moves = secrets.map((pillar) => ({ from: pillar, to: placeAt(pillar, master), value: pillar.value }));
  const sealed = (await resealAll(kms, principal, moves, call)).values();
  return await Promise.all(
    pillars.map((pillar) =>
      holdsSecrets(pillar)
        ? (sealed.next().value as Value)
        : relocateValue(kms, principal, pillar, placeAt(pillar, master), call),
    ),
  );
}

function placeAt({ tgtId, name }: PillarRecord, master: string) {
  return { ...minionTarget(tgtId, master), name };
}

function movePillar(pillar: PillarRecord, master: string, value: Value): Mutation {
  const place = placeAt(pillar, master);
  return { kind: 'pillar.move', pid: pillar.pid, expectTick: pillar.tick, place, value };
}

function movedEvent(pillar: PillarRecord, master: string): OutboxDraft {
  return pillarMovedEvent('pillar.moved', { ...pillar, ...placeAt(pillar, master) }, pillar);
}
