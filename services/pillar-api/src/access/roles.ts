// Asks `may` what each role can do with a pillar. Roles are judged one at a time, because a person can combine the
// roles of several groups, so holding one of two necessary permissions is enough to be listed.
import {
  type BranchLookup,
  LOOKUP_COLLECTION_SUFFIX,
  may,
  minionTarget,
  type Permission,
  type Place,
  type Rights,
} from '@colonnade/contracts';
import type { PillarRecord, RepositoryRecord } from '@colonnade/estate-store';
import { listPillarSecrets } from '../exposure/secrets.ts';
import { createOwnershipCheck, listOwnedIds, ownsWholeEstate } from '../git/ownership.ts';
import { holdsSecret } from './carriers.ts';
import type { HostSearch } from './hosts.ts';

export type RoleJudgeDeps = {
  pillar: PillarRecord;
  place: Place;
  getBranch: BranchLookup;
  hosts: HostSearch;
};

const ANY_MINION = { tgtType: 'minion', tgtId: '' } as const;

/** Returns a function that says how these rights could get the pillar to a host, or undefined if they couldn't. */
export function createRouteFinder({ pillar, place, getBranch, hosts }: RoleJudgeDeps) {
  const { joinable, openToNewMinions, openToInventories } = hosts;
  const tops = [...joinable].filter(
    (id) => getBranch(id).filter((other) => joinable.has(other)).length === 1,
  );
  // Apart from `MASTER.secrets`, a rule adds a team's host only to collections that the team may join anyway.
  const openToTeams = openToNewMinions.filter(
    ({ id }) => pillar.tgtType === 'root' || joinable.has(id + LOOKUP_COLLECTION_SUFFIX),
  );
  const hasSecretFields = listPillarSecrets(pillar).some(({ field }) => field !== '');
  return (rights: Rights): string | undefined => {
    const can = (permission: Permission, target: Place) => may(rights, permission, target, getBranch);
    const named = [
      ...rights.scoped.flatMap(({ collections = [] }) => collections),
      ...rights.teams.flatMap(({ collections, uses }) => [...collections, ...uses]),
    ];
    const candidates = [...tops, ...named.filter((id) => joinable.has(id))];
    if (candidates.some((tgtId) => can('minion:write', { tgtType: 'collection', tgtId })))
      return 'can add a host to a collection that gets it';
    if (openToInventories.size > 0 && can('inventory:send', ANY_MINION))
      return 'can send an inventory that matches a rule';
    const teamHosts = listSampleHosts(rights, openToTeams);
    if (openToNewMinions.length > 0 && [ANY_MINION, ...teamHosts].some((host) => can('minion:write', host)))
      return 'can register a host that gets it';
    const canRefer = rights.teams.some(
      ({ role, secret_refs }) =>
        role === 'secret-reader' && secret_refs.some((prefix) => pillar.name.startsWith(prefix)),
    );
    if (canRefer && holdsSecret(pillar)) return 'can write a reference to it';
    if (hasSecretFields && can('pillar:write', place)) return 'can change the fields next to it';
    return undefined;
  };
}

/** Returns a host that matches each of the teams' patterns, on each of these masters. */
function listSampleHosts({ teams }: Rights, masters: readonly { id: string }[]): Place[] {
  const ids = teams.flatMap(({ minions }) => minions.map((pattern) => pattern.split('/')[1] ?? ''));
  return masters.flatMap((master) => ids.map((id) => minionTarget(id, master.id)));
}

/** A repository's CI jobs are editors of the scopes that it owns, whatever the roles of their rule. */
export function canRepositoryRoute(
  { owns }: RepositoryRecord,
  collections: Parameters<typeof createOwnershipCheck>[1],
  { pillar, hosts }: RoleJudgeDeps,
): boolean {
  if (ownsWholeEstate(owns)) return true;
  const canPlaceHosts = hosts.joinable.size + hosts.openToNewMinions.length > 0;
  if (canPlaceHosts && listOwnedIds(owns, 'master').length > 0) return true;
  const isOwned = createOwnershipCheck(owns, collections);
  if (pillar.tgtType === 'root' && isOwned({ kind: 'env', id: pillar.pillarenv })) return true;
  if (pillar.tgtType === 'minion')
    return listOwnedIds(owns, 'master').some((id) => pillar.pillarenv.endsWith(`;master:${id}`));
  return [...hosts.joinable].some((id) => isOwned({ kind: 'collection', id }));
}
