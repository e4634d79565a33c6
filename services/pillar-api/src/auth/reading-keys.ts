// A service's key reads pillars only while the roles that its creator had would reveal all of the service's scopes.
// The roles are fixed, but they are judged against today's collections and teams.
import {
  type BranchLookup,
  type CallContext,
  formatQuantity,
  getRolePermissions,
  may,
  type ReadingKey,
  type Rights,
  resolveTeamRoles,
  serviceTarget,
  type Teams,
} from '@colonnade/contracts';
import type { OutsideServiceRecord } from '@colonnade/estate-store';

type KeyLookup = {
  findReadingKeys(enrollmentIds: readonly string[], call: CallContext): Promise<ReadingKey[]>;
};

/** The IDs of a service's collections, including their ancestors, and the tree that they are in. */
export type ServiceCollections = { collections: readonly string[]; getBranch: BranchLookup };

export function canKeyRead(
  { service, rights: { everywhere, scopes, team_roles } }: ReadingKey,
  { collections, getBranch }: ServiceCollections,
  teams: Teams = {},
): boolean {
  const rights: Rights = {
    estateWide: getRolePermissions(everywhere ? ['secret-reader'] : []),
    scoped: scopes.map((scope) => ({ ...scope, role: 'secret-reader' })),
    teams: resolveTeamRoles(teams, team_roles),
  };
  return [
    serviceTarget(service),
    ...collections.map((tgtId) => ({ tgtType: 'collection' as const, tgtId })),
  ].every((place) => may(rights, 'secret:reveal', place, getBranch));
}

/** Returns a warning that names the keys that read pillars before a change, but not after it. */
export async function describeStoppedKeys(
  { kms, teams }: { kms: KeyLookup; teams: Teams | undefined },
  { id, enrolmentIds }: Pick<OutsideServiceRecord, 'id' | 'enrolmentIds'>,
  { before, after }: { before: ServiceCollections; after: ServiceCollections },
  call: CallContext,
): Promise<string | undefined> {
  const stopped = (await kms.findReadingKeys(enrolmentIds, call)).filter(
    (key) => key.service === id && canKeyRead(key, before, teams) && !canKeyRead(key, after, teams),
  );
  if (stopped.length === 0) return undefined;
  const names = stopped.map(({ sid, creator }) => `${sid} (created by ${creator})`).join(', ');
  return `this stops ${formatQuantity(stopped.length, 'key')} of the service ${id} from reading pillars: ${names}. A key reads only while its creator could reveal all of the service's scopes, so someone who can must run "colonnade service enrol ${id}"`;
}
