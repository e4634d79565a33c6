import { isDeepStrictEqual } from 'node:util';
import { ColonnadeError, DAY_MS } from '@colonnade/contracts';
import type { EstateStore, PillarVersion, ProtectionRecord } from '@colonnade/estate-store';
import type { EmergencyChange } from '@colonnade/health';
import { iterateRows } from '../estate/estate.ts';
import { parseProposal } from '../estate/stored-proposals.ts';
import { getPersonName } from './people.ts';
import {
  isAwaitingReview,
  listUnacknowledgedProtections,
  type Proposal,
  toProposalIdPrefix,
} from './proposal.ts';

type Store = Pick<EstateStore, 'listProposals'>;

/** `awaits` is the ID of an unacknowledged emergency change whose additions were left out. */
export type ProtectionWithoutEmergencyAdditions = ProtectionRecord & { awaits?: string };

/** A proposal's ID comes from the clock of another host, which may be behind by this much. */
const CLOCK_SKEW_MS = DAY_MS;

/**
 * Returns a function that finds the emergency changes that no second person has acknowledged yet. After its first call,
 * it reads back only as far as the oldest of them. It throws ColonnadeError `unavailable`.
 */
export function createUnacknowledgedEmergencyReader(estate: { store: Store }): () => Promise<Proposal[]> {
  let from = '';
  return async () => {
    const recent = toProposalIdPrefix(Date.now() - CLOCK_SKEW_MS);
    const emergencies = await Array.fromAsync(
      iterateRows((page) => estate.store.listProposals('overridden', { ...page, from })),
      parseProposal,
    );
    const oldest = emergencies.findLast(isAwaitingReview)?.id ?? recent;
    from = [oldest, recent].sort()[0] ?? recent;
    return emergencies.filter(isAwaitingReview);
  };
}

/**
 * Returns the IDs of the emergencies that may have written these versions, by the tick of their write.
 * @throws ColonnadeError `unavailable`
 */
export async function readEmergencyIds(
  store: Store,
  versions: readonly Pick<PillarVersion, 'updatedAtMs'>[],
): Promise<Map<number, string>> {
  const oldestMs = Math.min(Date.now(), ...versions.map((version) => version.updatedAtMs));
  const from = toProposalIdPrefix(oldestMs - CLOCK_SKEW_MS);
  const ids = new Map<number, string>();
  for await (const record of iterateRows((page) => store.listProposals('overridden', { ...page, from }))) {
    const { id, tick, writtenTick = tick } = parseProposal(record);
    ids.set(writtenTick, id);
  }
  return ids;
}

/** Returns a function that reports the unacknowledged emergency changes. It throws ColonnadeError `unavailable`. */
export function createUnacknowledgedEmergencyCheck(store: Store): () => Promise<EmergencyChange[]> {
  const read = createUnacknowledgedEmergencyReader({ store });
  return async () => toEmergencyChanges(await read());
}

/**
 * Returns a protection without the approvers, groups and tokens that unacknowledged emergency changes have added to it.
 * Otherwise one emergency would let an admin approve and acknowledge everything that follows.
 */
export function omitUnacknowledgedAdditions(
  protection: ProtectionRecord,
  emergencies: readonly Proposal[],
): ProtectionWithoutEmergencyAdditions {
  let reviewed: ProtectionWithoutEmergencyAdditions = protection;
  for (const emergency of emergencies) {
    const previous = listUnacknowledgedProtections(emergency).find(({ id }) => id === protection.id);
    if (previous === undefined || previous.tick >= protection.tick) continue;
    if (!emergency.changes.some(({ scope }) => scope === `protection ${previous.id}`)) continue;
    const approvers = reviewed.approvers.filter((name) => previous.approvers.includes(name));
    const tokens = reviewed.tokens.filter((id) => previous.tokens.includes(id));
    // Deleting and recreating a protection would otherwise make it accept newer tokens.
    const createdTick = Math.min(reviewed.createdTick, previous.createdTick);
    const approverGroups = reviewed.approverGroups?.filter((group) =>
      previous.approverGroups?.includes(group),
    );
    const narrowed = {
      ...reviewed,
      approvers,
      ...(approverGroups && { approverGroups }),
      tokens,
      createdTick,
    };
    if (!isDeepStrictEqual(narrowed, reviewed)) reviewed = { ...narrowed, awaits: emergency.id };
  }
  return reviewed;
}

/**
 * Refuses to purge the values that an emergency change wrote to a pillar until a second person has seen them.
 * @throws ColonnadeError `conflict`
 */
export function requireAcknowledgedBeforePurge(pid: string, emergencies: readonly Proposal[]): void {
  const unreviewed = emergencies.find(
    (emergency) => listUnacknowledgedProtections(emergency).length > 0 && emergency.trace?.pids.includes(pid),
  );
  if (unreviewed === undefined) return;
  throw new ColonnadeError(
    'conflict',
    `an emergency change to this pillar has not been reviewed yet. Nothing was purged. An approver must first run "colonnade proposal acknowledge ${unreviewed.id}"`,
  );
}

function toEmergencyChanges(emergencies: readonly Proposal[]): EmergencyChange[] {
  return emergencies.map((proposal) => {
    const { id, author, reason } = proposal;
    const protections = listUnacknowledgedProtections(proposal).map((protection) => protection.id);
    return { id, author: getPersonName(author), reason, protections };
  });
}
