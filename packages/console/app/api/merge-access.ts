// The API shows a minion's merged pillar only to someone who may read every scope in it. Asking here first avoids a
// denied request in the audit log.

import { LOOKUP_COLLECTION_SUFFIX } from '@colonnade/contracts/lookup-names';
import { collectionEnv, minionEnv } from '@colonnade/contracts/pillarenv';
import { isServiceMember } from '@colonnade/contracts/service-members';
import { canReadEstate } from './client.ts';
import { listMemberships, type Minion, readMinion } from './fleet.ts';
import { canCall, canReadAsTeam, readCollections } from './permissions.ts';

type MinionId = Pick<Minion, 'master' | 'id'>;

/** Whether the minion has a screen for the user, even if only to say why its pillar can't be shown. */
export function canOpenMinion({ master, id }: MinionId): boolean {
  return !isServiceMember({ master }) && canCall('GET /explain') && canReadAsTeam(minionEnv(id, master));
}

/**
 * Lists the collections that keep the user from seeing a minion's merge. Its master's lookup secrets never do.
 * @throws ApiError
 */
export async function findUnreadableCollections(minion: Minion, signal?: AbortSignal): Promise<string[]> {
  await readCollections(signal);
  return [...new Set(listMemberships(minion))].filter(
    (id) => id !== minion.master + LOOKUP_COLLECTION_SUFFIX && !canReadAsTeam(collectionEnv(id)),
  );
}

/** @throws ApiError */
export async function canReadMerge(minion: MinionId, signal?: AbortSignal): Promise<boolean> {
  if (canReadEstate()) return true;
  if (!canOpenMinion(minion)) return false;
  return (await findUnreadableCollections(await readMinion(minion, signal), signal)).length === 0;
}
