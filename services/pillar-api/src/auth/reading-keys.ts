// A service's key reads pillars only while the roles that its creator had would reveal all of the service's scopes.
// The roles are fixed, but they are judged against today's collections and teams.
import {
  type BranchLookup,
  formatQuantity,
  getRolePermissions,
  may,
  type ReadingKey,
  type Rights,
  resolveTeamRoles,
  serviceTarget,
  type Teams,
} from '@colonnade/contracts';

/** The IDs of a service's collections, including their ancestors, and the tree that they are in. */
export type ServiceCollections = { collections: readonly string[]; getBranch: BranchLookup };

export function canKeyRead(key: ReadingKey, access: ServiceCollections, teams: Teams = {}): boolean {
  const rights = getKeyRights(key, teams);
  return [serviceTarget(key.service), ...access.collections.map(toCollectionPlace)].every((place) =>
    may(rights, 'secret:reveal', place, access.getBranch),
  );
}

export const toCollectionPlace = (tgtId: string) => ({ tgtType: 'collection' as const, tgtId });

/** Returns the rights that the key's creator had when they created it. */
export function getKeyRights(
  { rights: { everywhere, scopes, team_roles } }: ReadingKey,
  teams: Teams = {},
): Rights {
  return {
    estateWide: getRolePermissions(everywhere ? ['secret-reader'] : []),
    scoped: scopes.map((scope) => ({ ...scope, role: 'secret-reader' })),
    teams: resolveTeamRoles(teams, team_roles),
  };
}

/** Returns a warning that names the keys that read pillars before a change, but not after it. */
export function describeStoppedKeys(
  keys: readonly ReadingKey[],
  { service: id, before, after }: { service: string; before: ServiceCollections; after: ServiceCollections },
  teams: Teams | undefined,
): string | undefined {
  const stopped = keys.filter((key) => canKeyRead(key, before, teams) && !canKeyRead(key, after, teams));
  if (stopped.length === 0) return undefined;
  const names = stopped.map(({ sid, creator }) => `${sid} (created by ${creator})`).join(', ');
  return `this stops ${formatQuantity(stopped.length, 'key')} of the service ${id} from reading pillars: ${names}. A key reads only while its creator could reveal all of the service's scopes, so someone who can must run "colonnade service enrol ${id}"`;
}
