import { type CallContext, ColonnadeError, formatQuantity, LIMITS, minionTarget } from '@colonnade/contracts';
import {
  getExplicitCollections,
  type MinionRecord,
  type Mutation,
  type PillarRecord,
} from '@colonnade/estate-store';
import { needsDecryption } from '@colonnade/merge';
import { toCanonicalBytes, type Value } from '@colonnade/value';
import type { Principal } from '../auth/authenticate.ts';
import { createPermissionFilter, requireTeamPermissionOn } from '../auth/rights.ts';
import type { Estate } from '../estate/estate.ts';
import { getMinionPath } from '../estate/estate-events.ts';
import { findOrphanedValues, readMinionScopePillars } from '../generated-values/find-slots.ts';
import { isMinionGeneratedPillar, wouldChangeCertificateNames } from '../generated-values/slots.ts';
import { implement, type Route } from '../http/route.ts';
import type { KmsClient } from '../kms/kms.ts';
import type { MinionKey } from '../minions/reach.ts';
import { toPillarDeletion } from '../pipeline/pillar-deletions.ts';
import { relocateValue } from '../secrets/outlines/relocate.ts';
import { resealAll } from '../secrets/seal.ts';
import type { RouteDeps } from './deps.ts';
import { createMinionHandlers, readMinionView } from './minions.ts';

/**
 * Moves a minion to another master or ID, along with its collections and pillars, in one transaction. The master and ID
 * are both part of the AAD, so the minion's secrets are re-encrypted.
 */
export function minionMoveRoutes({ estate, kms }: RouteDeps): readonly Route[] {
  const minions = createMinionHandlers(estate);
  return [
    implement('POST /masters/:master/minions/:id/move', async (input) => {
      const { principal, actor, body, call } = input;
      const minion = await minions.findToChange(input);
      const { tick, byRule: _, ...rest } = minion;
      const to = { master: body.master ?? minion.master, id: body.id ?? minion.id };
      const moved = { ...rest, ...to, collections: getExplicitCollections(minion) };
      if (to.id === minion.id && to.master === minion.master) {
        const detail = body.id === undefined ? 'belongs to this master' : 'has this id';
        throw new ColonnadeError('conflict', `the minion already ${detail}`);
      }
      await requireTeamPermissionOn(principal, 'minion:write', minionTarget(to.id, to.master));
      const before = await checkDestination(estate, to);
      const minionPillars = await findPillarsToMove(estate, principal, minion);
      // The pipeline deletes the certificates that stay behind.
      const pillars = minionPillars.filter(
        (pillar) => !wouldChangeCertificateNames(pillar, toDestination(pillar, to)),
      );
      const values = await relocateValues(kms, principal, pillars, to, call);
      const names = new Set(pillars.map(({ name }) => name));
      const replaced = (await readMinionScopePillars(estate.store, to)).filter(
        (pillar) => isMinionGeneratedPillar(pillar) && names.has(pillar.name),
      );
      const { clock } = await estate.submit({
        door: 'minion',
        actor,
        mutations: [
          { kind: 'minion.put', expect: before?.tick ?? 'absent', record: moved },
          ...replaced.map(toPillarDeletion),
          ...(await buildInventoryCopy(estate, minion, to)),
          ...pillars.map((pillar, i) => movePillar(pillar, to, values[i] as Value)),
          // The store refuses this while any pillar remains, so a pillar created in the meantime fails the whole move.
          { kind: 'minion.delete', master: minion.master, id: minion.id, expect: tick },
        ],
        known: [...minionPillars, ...replaced],
      });
      const view = await readMinionView(estate, moved, clock);
      return { body: view, location: getMinionPath(moved) };
    }),
  ];
}

/**
 * Checks the destination of a move. A minion that has already requested its pillar under the new name has an empty
 * record there, which the move replaces along with its generated values.
 * @returns the record to replace, if there is one
 */
async function checkDestination(
  estate: Estate,
  { master, id }: MinionKey,
): Promise<MinionRecord | undefined> {
  if ((await estate.store.getMaster(master)) === undefined)
    throw new ColonnadeError('unknown_master', 'master: no such master', { field: 'master' });
  const existing = await estate.store.getMinion(master, id);
  if (existing === undefined) return undefined;
  if (
    getExplicitCollections(existing).length === 0 &&
    (await readMinionScopePillars(estate.store, existing)).every(isMinionGeneratedPillar)
  )
    return existing;
  const message = `the minion ${master}/${id} already exists and has its own collections or pillars: delete or move those first`;
  throw new ColonnadeError('already_exists', message);
}

/**
 * Copies the inventory, which would otherwise be deleted with the old record. If the destination already has one, it is
 * newer and is kept.
 */
async function buildInventoryCopy(
  estate: Estate,
  from: MinionKey,
  { master, id }: MinionKey,
): Promise<Mutation[]> {
  const inventory = await estate.store.getInventory(from.master, from.id);
  if (inventory === undefined || (await estate.store.getInventory(master, id)) !== undefined) return [];
  return [{ kind: 'inventory.put', expect: 'absent', record: { master, id, facts: inventory.facts } }];
}

/**
 * Returns the pillars to move, including the generated values whose recipe is gone.
 * @throws ColonnadeError `conflict` if the pillars do not fit in one transaction | `forbidden`
 */
async function findPillarsToMove(estate: Estate, principal: Principal, minion: MinionKey) {
  const pillars = await readMinionScopePillars(estate.store, minion);
  const orphans = await findOrphanedValues(estate.store, pillars);
  const leftovers = formatQuantity(orphans.length, 'leftover generated value');
  if (!orphans.every(await createPermissionFilter(principal, 'secret:reveal')))
    throw new ColonnadeError(
      'forbidden',
      `the minion has ${leftovers}, which only someone with secret:reveal can move. An admin can also remove leftover values with "colonnade pillar delete"`,
    );
  const bytes = pillars.reduce((sum, { value }) => sum + toCanonicalBytes(value).length, 0);
  if (pillars.length <= LIMITS.batchPillars && bytes <= LIMITS.batchBytes) return pillars;
  const alternative =
    orphans.length === 0
      ? ''
      : `, or have an admin remove some of its ${leftovers} with "colonnade pillar delete"`;
  throw new ColonnadeError(
    'conflict',
    `the minion has ${formatQuantity(pillars.length, 'pillar')} of ${bytes} bytes; at most ${LIMITS.batchPillars} of ${LIMITS.batchBytes} bytes ` +
      `can be moved in one transaction: move some elsewhere first (POST /pillars/{pid}/move)${alternative}`,
  );
}

async function relocateValues(
  kms: KmsClient,
  principal: Principal,
  pillars: readonly PillarRecord[],
  to: MinionKey,
  call: CallContext,
): Promise<readonly Value[]> {
  const secrets = pillars.filter(needsDecryption);
  const moves = secrets.map((pillar) => ({
    from: pillar,
    to: toDestination(pillar, to),
    value: pillar.value,
  }));
  const sealed = (await resealAll(kms, principal, moves, call)).values();
  return await Promise.all(
    pillars.map((pillar) =>
      needsDecryption(pillar)
        ? (sealed.next().value as Value)
        : relocateValue(kms, principal, pillar, toDestination(pillar, to), call),
    ),
  );
}

function toDestination({ name }: PillarRecord, { master, id }: MinionKey) {
  return { ...minionTarget(id, master), name };
}

function movePillar(pillar: PillarRecord, to: MinionKey, value: Value): Mutation {
  const place = toDestination(pillar, to);
  return { kind: 'pillar.move', pid: pillar.pid, expectTick: pillar.tick, place, value };
}
