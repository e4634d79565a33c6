// `teams` in the `sign_in` block. A team owns hosts by name, never by membership, so grains can't change anyone's rights.
import { z } from 'zod';
import { zCollectionId, zPillarName } from '../names.ts';

export const zTeamName = z
  .string()
  .regex(
    /^[A-Za-z0-9][\w.-]{0,63}$/u,
    'a team name must be 1–64 characters from A–Z a–z 0–9 . _ - and begin with a letter or digit',
  );

/** Marks an entry of `uses` as a plain environment. A collection's ID never contains a colon. */
export const TEAM_ENV_PREFIX = 'env:';

export const zTeam = z.strictObject({
  /** Owned, with their descendants. */
  collections: z.array(zCollectionId).default([]),
  /** Patterns of the form `MASTER/MINION`. */
  minions: z.array(z.string()).default([]),
  services: z.array(z.string()).default([]),
  /** The collections, without their descendants, and `env:NAME` environments that the team reads and its hosts may join. */
  uses: z.array(z.string()).default([]),
  /** The prefixes of the secrets' names that the team may refer to. */
  secret_refs: z.array(zPillarName).default([]),
});
export type Team = z.infer<typeof zTeam>;

export const zTeams = z.record(zTeamName, zTeam);
export type Teams = Readonly<Record<string, Team>>;

export function findTeam(teams: Teams, name: string): Team | undefined {
  return Object.hasOwn(teams, name) ? teams[name] : undefined;
}

/** A pattern has at most one `*`, which matches any text, even none. */
export function matchesTeamPattern(pattern: string, name: string): boolean {
  const [prefix = '', suffix] = pattern.split('*');
  if (suffix === undefined) return name === prefix;
  return name.length >= prefix.length + suffix.length && name.startsWith(prefix) && name.endsWith(suffix);
}

export function ownsMinion({ minions }: Team, master: string, id: string): boolean {
  return minions.some((pattern) => {
    const [masterPattern = '', minionPattern = ''] = pattern.split('/');
    return matchesTeamPattern(masterPattern, master) && matchesTeamPattern(minionPattern, id);
  });
}

export function ownsService({ services }: Team, id: string): boolean {
  return services.some((pattern) => matchesTeamPattern(pattern, id));
}
