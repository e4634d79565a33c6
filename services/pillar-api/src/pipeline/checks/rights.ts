// The permissions that each change needs, whether it is a direct write, a proposal, an import or an apply. A route
// checks earlier only to guard what it reads or decrypts.
import { ColonnadeError, type Permission } from '@colonnade/contracts';
import { isEndState, type MinionRecord, namedCollections } from '@colonnade/estate-store';
import type { Principal } from '../../auth/authenticate.ts';
import {
  requireNamePermission,
  requireOn,
  requirePermission,
  requireSender,
  selectOn,
} from '../../auth/rights.ts';
import type {
  Door,
  Fault,
  MinionChange,
  Outcome,
  PillarChange,
  RecordChange,
} from '../../estate/pipeline-types.ts';
import { isGenerated } from '../../generated/slots.ts';
import { DOORS, refuses } from '../doors.ts';
import type { Check } from './check.ts';
import { type PlaceParts, requirePlaces } from './places.ts';

export const rights: Check = {
  name: 'rights',
  finds: 'a missing permission',
  reads: 'records',
  async run(parts, { door, principal, records }) {
    if (principal !== undefined) for (const one of records) await requireRights(parts, principal, door, one);
    return [];
  },
};

/** The permissions for the records that no scope covers. */
const ESTATE_WIDE = {
  authority: 'key:write',
  history: 'pillar:purge-history',
  master: 'master:write',
  protection: 'review:write',
  repository: 'review:write',
  schema: 'pillar:write',
  service: 'service:write',
} as const satisfies Record<string, Permission>;

/**
 * A new kind of record doesn't compile until it has a case here or a row in `ESTATE_WIDE`.
 * @throws ColonnadeError `forbidden`
 */
export async function requireRights(
  parts: PlaceParts,
  principal: Principal,
  door: Door,
  record: RecordChange,
): Promise<void> {
  const { id: tgtId, master = '' } = record;
  if (DOORS[door].copiesRecords)
    for (const permission of needsOfCopy(principal, record))
      requirePermission(principal.access.whole, permission);
  switch (record.kind) {
    case 'pillar':
      return await requirePillar(parts, principal, door, record);
    case 'collection':
      return await requireCollection(principal, record);
    case 'minion':
      await requireMemberships(principal, record);
      return await requireOn(principal, 'minion:write', { tgtType: 'minion', tgtId });
    case 'inventory':
      if (record.after !== undefined) return await requireSender(principal, master, tgtId);
      return await requireOn(principal, 'minion:write', { tgtType: 'minion', tgtId });
    case 'task':
      return await requireOn(principal, 'pillar:write', { tgtType: 'task', tgtId });
    case 'template':
      return await requireOn(principal, 'pillar:write', { tgtType: 'task_tpl', tgtId });
    default:
      return requirePermission(principal.access.whole, ESTATE_WIDE[record.kind]);
  }
}

function* needsOfCopy({ sub }: Principal, record: RecordChange): Generator<Permission> {
  const { kind, before, after } = record;
  if (after === undefined) return;
  if (kind === 'collection' && before === undefined && after.owner !== sub) yield 'collection:assign-owner';
  if (kind === 'task' && before === undefined && after.delivery && !isEndState(after.state ?? 'created'))
    yield 'secret:reveal';
  if (kind !== 'pillar') return;
  if (record.isCopied) yield 'secret:reveal';
  const isOfOtherUser = after.tgtType === 'task_tpl' && !after.pillarenv.endsWith(`;user:${sub}`);
  if (isOfOtherUser) yield 'collection:assign-owner';
}

async function requirePillar(parts: PlaceParts, principal: Principal, door: Door, pillar: PillarChange) {
  const { before, after, isPurged, deferred } = pillar;
  const { saltNames } = DOORS[door];
  if (isPurged) requirePermission(principal.access.whole, 'pillar:purge-history');
  for (const side of [before, after].filter((one) => one !== undefined)) {
    // A generated value follows its recipe or its minion, so a role's scope doesn't have to include its name.
    if (isGenerated(side)) requirePermission(principal.permissions, 'pillar:write');
    else await requireOn(principal, 'pillar:write', side);
    if (saltNames === 'all' || (saltNames === 'written' && side === after))
      requireNamePermission(principal, side.name);
  }
  await requirePlaces(parts, principal, pillar);
  if (before !== undefined && deferred?.step === 'unseal')
    await requireOn(principal, 'secret:reveal', before);
}

/** A rule can select any minion, and the top level is outside every scope, so both need the whole estate. */
async function requireCollection(
  principal: Principal,
  { id, before, after, isRule }: Extract<RecordChange, { kind: 'collection' }>,
): Promise<void> {
  const requireAt = (tgtId: string) =>
    requireOn(principal, 'collection:write', { tgtType: 'collection', tgtId });
  if (isRule || (after !== undefined && after.rule !== before?.rule))
    requirePermission(principal.access.whole, 'minion:write');
  // A child inherits its owner.
  if (before === undefined && after && after.parentId === undefined && after.owner !== principal.sub)
    requirePermission(principal.permissions, 'collection:assign-owner');
  await requireAt(before?.id ?? after?.parentId ?? id);
  if (before === undefined || after === undefined || before.parentId === after.parentId) return;
  if (after.parentId === undefined) requirePermission(principal.access.whole, 'collection:write');
  else await requireAt(after.parentId);
}

/**
 * Members receive a collection's pillars, including its secrets, so explicitly joining or leaving one needs permission
 * on that collection. A moved or renamed minion counts as new, and joins all of its collections again.
 */
async function requireMemberships(principal: Principal, { before, after }: MinionChange): Promise<void> {
  if (after === undefined) return;
  const named = (minion: MinionRecord | undefined) => new Set(minion && namedCollections(minion));
  for (const tgtId of named(after).symmetricDifference(named(before))) {
    const hint = `the minion would join or leave the collection ${tgtId}`;
    await requireOn(principal, 'minion:write', { tgtType: 'collection', tgtId }, hint);
  }
}

/**
 * Checks a proposal, which the pipeline has evaluated without a caller, against the rights of its author.
 * @throws ColonnadeError `forbidden`
 */
export async function requireProposalRights(
  parts: PlaceParts,
  principal: Principal,
  door: Door,
  { records, pillars, faults }: Outcome,
): Promise<void> {
  for (const one of records) await requireRights(parts, principal, door, one);
  const forced = refuses(door, 'references') ? faults.find(isForcible) : undefined;
  if (forced !== undefined && !(await mayBreakMerges(principal, pillars))) throw asDenied(forced).error;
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
