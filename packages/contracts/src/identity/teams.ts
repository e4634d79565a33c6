// `teams` in the `sign_in` block. A team owns hosts by name, never by membership, so grains can't change anyone's rights.
import { z } from 'zod';
import { formatShortList } from '../text/short-list.ts';

export const zTeamName = z
  .string('must be the name of one team')
  .regex(
    /^[A-Za-z0-9][\w.-]{0,63}$/u,
    'a team name must be 1–64 characters from A–Z a–z 0–9 . _ - and begin with a letter or digit',
  );

/** A team as responses show it. `zTeamsSettings` validates the settings. */
const zTeam = z.strictObject({
  /** Owned, with their descendants. */
  collections: z.array(z.string()).default([]),
  /** Patterns of the form `MASTER/MINION`. */
  minions: z.array(z.string()).default([]),
  services: z.array(z.string()).default([]),
  /** The collections, without their descendants, and `env:NAME` environments that the team reads and its hosts may join. */
  uses: z.array(z.string()).default([]),
  /** The prefixes of the secrets' names that the team may refer to. */
  secret_refs: z.array(z.string()).default([]),
});
export type Team = z.infer<typeof zTeam>;

export const zTeams = z.record(zTeamName, zTeam);
export type Teams = Readonly<Record<string, Team>>;

/** Returns undefined if the team is declared. */
export function describeUndeclaredTeam(teams: Teams | undefined, name: string): string | undefined {
  const names = Object.keys(teams ?? {});
  if (names.includes(name)) return undefined;
  const declared = names.length === 0 ? 'there are none' : `the teams are ${formatShortList(names, 10)}`;
  return `the team ${name} is not declared in sign_in.teams (SIGN_IN_FILE), where ${declared}. Correct the name, or declare the team`;
}
