// Matches names against a team's patterns. This file also runs in the browser, so it imports no schemas.
import { SERVICES_MASTER } from '../pillars/service-members.ts';
import type { Team, Teams } from './teams.ts';

/** Marks an entry of `uses` as a plain environment. A collection's ID never contains a colon. */
export const TEAM_ENV_PREFIX = 'env:';

export function findTeam(teams: Teams, name: string): Team | undefined {
  return Object.hasOwn(teams, name) ? teams[name] : undefined;
}

/** A pattern has at most one `*`, which matches any text, even none. */
export function matchesTeamPattern(pattern: string, name: string): boolean {
  const [prefix = '', suffix] = pattern.split('*');
  if (suffix === undefined) return name === prefix;
  return name.length >= prefix.length + suffix.length && name.startsWith(prefix) && name.endsWith(suffix);
}

/** Whether any name matches both patterns. */
export function canPatternsOverlap(a: string, b: string): boolean {
  if (!a.includes('*')) return b.includes('*') ? matchesTeamPattern(b, a) : a === b;
  if (!b.includes('*')) return matchesTeamPattern(a, b);
  const [prefixA = '', suffixA = ''] = a.split('*');
  const [prefixB = '', suffixB = ''] = b.split('*');
  return (
    (prefixA.startsWith(prefixB) || prefixB.startsWith(prefixA)) &&
    (suffixA.endsWith(suffixB) || suffixB.endsWith(suffixA))
  );
}

/** A service's record follows the `services` patterns, so a wildcard for masters never claims it. */
export function ownsMinion(
  { minions, services = [] }: Pick<Team, 'minions'> & Partial<Team>,
  master: string,
  id: string,
): boolean {
  if (master === SERVICES_MASTER) return ownsService({ services }, id);
  return minions.some((pattern) => {
    const [masterPattern = '', minionPattern = ''] = pattern.split('/');
    return matchesTeamPattern(masterPattern, master) && matchesTeamPattern(minionPattern, id);
  });
}

/** Whether a team may have minions on a master. */
export function namesMaster({ minions }: Pick<Team, 'minions'>, master: string): boolean {
  return minions.some((pattern) => matchesTeamPattern(pattern.split('/')[0] ?? '', master));
}

export function ownsService({ services }: Pick<Team, 'services'>, id: string): boolean {
  return services.some((pattern) => matchesTeamPattern(pattern, id));
}
