import {
  ColonnadeError,
  may,
  type Permission,
  type Rights,
  resolveTeamRoles,
  type Subscription,
  type Teams,
} from '@colonnade/contracts';
import { isSameSelection } from './plan.ts';
import type { Subscriber } from './subscriber.ts';

/**
 * Returns the rights that filter a team's subscription, or undefined if no team limits it. They allow nothing once the
 * team has lost the service, because another team may now read its inbox.
 */
export function getTeamRights(teams: Teams, { service, team }: Subscriber): Rights | undefined {
  if (team === undefined) return undefined;
  const rights = {
    estateWide: new Set<Permission>(),
    scoped: [],
    teams: resolveTeamRoles(teams, [{ role: 'viewer', team }]),
  };
  return mayOnService(rights, 'estate:read', service) ? rights : { ...rights, teams: [] };
}

/**
 * Returns the team that must limit the subscription that a caller sets. There is none for an admin, or for a member who
 * leaves an admin's patterns and scope as they are.
 * @throws ColonnadeError `forbidden` if a pattern can match the events of a service outside that team
 */
export function requireSubscriptionTeam(
  rights: Rights,
  service: string,
  wants: Subscription,
  previous?: Subscriber,
): string | undefined {
  if (rights.estateWide.has('service:write')) return undefined;
  if (previous && previous.team === undefined && isSameSelection(previous.wants, wants)) return undefined;
  const grant = rights.teams.find((candidate) =>
    mayOnService({ ...rights, teams: [candidate] }, 'service:write', service),
  );
  if (grant === undefined) throw new ColonnadeError('forbidden', `no team of the caller owns ${service}`);
  // The caller's other roles don't count, because everyone in this team can get at the events.
  const teamRights = { estateWide: new Set<Permission>(), scoped: [], teams: [grant] };
  for (const [index, pattern] of wants.events.entries()) {
    const [publisher = '', type] = pattern.split(':');
    if (type === undefined || (publisher !== '*' && mayOnService(teamRights, 'estate:read', publisher)))
      continue;
    const field = `events.${index}`;
    throw new ColonnadeError(
      'forbidden',
      `${field}: ${pattern} can match the events of a service that team ${grant.team} doesn't own. Name the team's own services, or ask an admin to set the subscription`,
      { field },
    );
  }
  return grant.team;
}

function mayOnService(rights: Rights, permission: Permission, service: string): boolean {
  return may(rights, permission, { service }, () => []);
}
