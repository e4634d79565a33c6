// The rights that a stored change needs. For a new change, the route checks the target before it reads anything.
import { ColonnadeError, type Permission } from '@colonnade/contracts';
import { deferredOf, type EstateStore, type MinionRecord, type Mutation } from '@colonnade/estate-store';
import type { Principal } from '../../auth/authenticate.ts';
import {
  type Access,
  requireNamePermission,
  requireOn,
  requirePermission,
  selectOn,
} from '../../auth/rights.ts';
import { pidOf, writtenPidOf } from '../../effects/mutated.ts';
import type { Bookkeeping } from '../../estate/estate.ts';
import type { Change, Door, Fault, Outcome, PillarChange } from '../../estate/pipeline-types.ts';
import { isGenerated } from '../../generated/slots.ts';
import { DOORS, refuses } from '../doors.ts';
import { requireMemberships } from './new-rights.ts';
import { type PlaceParts, requirePlaces } from './places.ts';

export type RightsParts = PlaceParts & {
  store: Pick<EstateStore, 'getCollection' | 'getMinion'> & Access['tree'];
};

type NeverProposed = Bookkeeping['kind'] | `${'task' | 'template'}.${string}`;

/** @throws ColonnadeError `forbidden` unless the principal may make the whole change */
export async function requireChangeRights(
  parts: RightsParts,
  principal: Principal,
  { door, mutations }: Pick<Change, 'door' | 'mutations'>,
  { pillars, faults }: Pick<Outcome, 'pillars' | 'faults'>,
): Promise<void> {
  for (const mutation of mutations) await requireRecord(parts, principal, mutation);
  const unsealed = new Set(mutations.filter((one) => deferredOf(one)?.step === 'unseal').map(pidOf));
  // A deferred move needs `secret:reveal` for the whole estate from whoever applies it, instead of from its author.
  const moved = new Set(mutations.filter((one) => deferredOf(one)?.step === 'move').map(writtenPidOf));
  for (const pillar of pillars) {
    await requirePillar(principal, door, pillar);
    if (!moved.has(pillar.after?.pid)) await requirePlaces(parts, principal, pillar);
    if (pillar.before && unsealed.has(pillar.before.pid))
      await requireOn(principal, 'secret:reveal', pillar.before);
  }
  const forced = refuses(door, 'references') ? faults.find(isForcible) : undefined;
  if (forced !== undefined && !(await mayBreakMerges(principal, pillars))) throw asDenied(forced).error;
}

/** The switch is exhaustive, so a new kind of mutation doesn't compile until it is listed here. */
async function requireRecord({ store }: RightsParts, principal: Principal, one: Mutation): Promise<void> {
  const onEstate = (permission: Permission) => requirePermission(principal.access.whole, permission);
  const onCollection = (tgtId: string) =>
    requireOn(principal, 'collection:write', { tgtType: 'collection', tgtId });
  const onMinion = (tgtId: string) => requireOn(principal, 'minion:write', { tgtType: 'minion', tgtId });
  switch (one.kind) {
    case 'collection.put': {
      const { id, parentId } = one.record;
      const before = await store.getCollection(id);
      await onCollection(before?.id ?? parentId ?? id);
      if (before === undefined || before.parentId === parentId) return;
      return parentId === undefined ? onEstate('collection:write') : await onCollection(parentId);
    }
    case 'collection.rule':
      await requireMemberships(principal, [one], []);
      return await onCollection(one.id);
    case 'collection.delete':
      return await onCollection(one.id);
    case 'minion.put': {
      const before = await store.getMinion(one.record.master, one.record.id);
      await requireMemberships(principal, [], [{ before, after: one.record as MinionRecord }]);
      return await onMinion(one.record.id);
    }
    case 'inventory.put':
      return await onMinion(one.record.id);
    case 'inventory.delete':
    case 'minion.delete':
      return await onMinion(one.id);
    case 'authority.rotate':
      return onEstate('key:write');
    case 'master.put':
    case 'master.delete':
      return onEstate('master:write');
    case 'pillar.purge':
    case 'pillar.purgeHistory':
      return onEstate('pillar:purge-history');
    case 'protection.put':
    case 'protection.delete':
    case 'repository.put':
    case 'repository.delete':
      return onEstate('review:write');
    case 'schema.put':
    case 'schema.delete':
      return onEstate('pillar:write');
    // These are checked by their result, in `requirePillar`.
    case 'pillar.create':
    case 'pillar.update':
    case 'pillar.move':
    case 'pillar.restore':
    case 'pillar.delete':
      return;
    // These only accompany other mutations.
    case 'minion.ruled':
    case 'repository.applied':
    case 'scope.requireUnchanged':
      return;
    default:
      one.kind satisfies NeverProposed;
      throw new ColonnadeError('forbidden', `a proposal cannot contain a change of the kind ${one.kind}`);
  }
}

async function requirePillar(
  principal: Principal,
  door: Door,
  { before, after }: PillarChange,
): Promise<void> {
  for (const side of [before, after].filter((one) => one !== undefined)) {
    // A generated value follows its recipe or its minion, so a role's scope doesn't have to include its name.
    if (isGenerated(side)) requirePermission(principal.permissions, 'pillar:write');
    else await requireOn(principal, 'pillar:write', side);
    if (DOORS[door].saltNames === 'all') requireNamePermission(principal, side.name);
  }
  if (after !== undefined && DOORS[door].saltNames === 'written')
    requireNamePermission(principal, after.name);
}

/**
 * Whether the caller may force a change that breaks merges. That takes permission for all names in the scope, because a
 * minion whose merge fails loses its whole pillar.
 */
export async function mayBreakMerges(
  principal: Principal,
  pillars: readonly PillarChange[],
): Promise<boolean> {
  const mayWrite = await selectOn(principal, 'pillar:write');
  const written = pillars.flatMap(({ before, after }) => [before ?? [], after ?? []].flat());
  return written.every(({ tgtType, tgtId }) => mayWrite({ tgtType, tgtId }));
}

/** Replaces the advice to use `--force` with the right that it needs. */
export function asDenied(fault: Fault): Fault {
  if (!isForcible(fault)) return fault;
  const why = 'To write anyway, you need the permission pillar:write for all names of this scope';
  const error = new ColonnadeError('forbidden', `${fault.detail}. Nothing was written. ${why}`, {
    reason: 'needs_right',
    details: { permission: 'pillar:write', place: 'scope' },
  });
  return { ...fault, error };
}

function isForcible({ check }: Fault): boolean {
  return check === 'references' || check === 'certificates';
}
