import type { ProposalView } from '@colonnade/contracts';
import { callApi, canReadEstate, isAdmin, type ListItem, user } from './client.ts';
import { PAGE_SIZE, readPages } from './load.ts';
import { canCall, isTeamMember } from './permissions.ts';

// Works out which actions to offer when the API doesn't say. The API still enforces permissions.

/** Whether the user may bypass all of these protections with an emergency change. */
export async function canBypassProtections(ids: readonly string[]): Promise<boolean> {
  if (isAdmin()) return true;
  const protections = await readProtections(ids);
  return protections.length > 0 && protections.every((protection) => protection?.on_call.some(isCurrentUser));
}

/** Whether the user may write in an emergency at all. A refusal by a schema doesn't say which protections apply. */
export async function canBypassAnyProtection(): Promise<boolean> {
  return isAdmin() || (await listProtectionsOrNone()).some(({ on_call }) => on_call.some(isCurrentUser));
}

/**
 * Whether the user may acknowledge an emergency change. The API checks who the approvers were at the time. The console
 * can't know that if a protection was deleted or changed by the emergency, so it offers the action in those cases.
 */
export async function canAcknowledgeEmergency(proposal: ProposalView): Promise<boolean> {
  const { author, changes, unacknowledged: protections = proposal.protections } = proposal;
  if (protections.length === 0) return isAdmin();
  if (isCurrentUser(author) || !(canReadEstate() || isTeamMember())) return false;
  if (changes.some(({ kind }) => kind === 'protection')) return true;
  return (await readProtections(protections)).some((protection) =>
    protection === undefined ? canReadEstate() : isApproverOf(protection),
  );
}

export type Approvers = { approvers: readonly string[]; approver_groups?: readonly string[] | undefined };

/** Whether the user is an approver, by name or through a group. */
export function isApproverOf({ approvers, approver_groups: groups = [] }: Approvers): boolean {
  return (
    approvers.some(isCurrentUser) || groups.some((group) => user.value?.approver_groups?.includes(group))
  );
}

export function isCurrentUser(sub: string): boolean {
  return sub === user.value?.sub;
}

/** Returns undefined in place of each protection that cannot be read. */
async function readProtections(ids: readonly string[]) {
  const protections = await listProtectionsOrNone();
  return ids.map((id) => protections.find((protection) => protection.id === id));
}

function listProtectionsOrNone() {
  return listProtections().catch(() => []);
}

/** Reads all protections, or none if the user may not list them. @throws ApiError */
export async function listProtections(signal?: AbortSignal): Promise<ListItem<'GET /protections'>[]> {
  if (!canCall('GET /protections')) return [];
  return await readPages((cursor) =>
    callApi('GET /protections', { query: { cursor, limit: PAGE_SIZE }, signal }),
  );
}
