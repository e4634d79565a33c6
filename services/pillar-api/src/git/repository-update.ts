import { isDeepStrictEqual } from 'node:util';
import { findTeam, type RepositoryScope, type RepositoryTrust, type Teams } from '@colonnade/contracts';
import type { RepositoryDraft } from '@colonnade/estate-store';
import { createFieldError } from '../estate/field-error.ts';
import { listRepositoryScopes } from './ownership.ts';
import { listTrusts } from './repository-permissions.ts';

export type RepositoryUpdate = {
  owns?: RepositoryScope[] | undefined;
  team?: string | null | undefined;
  trusts?: RepositoryTrust[] | undefined;
};
type Contents = Pick<RepositoryDraft, 'owns' | 'trusts' | 'team'>;

/**
 * Returns the scopes and trusts to store. A request that omits `team` keeps it: leaving out a field
 * must not turn a team's CI jobs into readers of the whole estate.
 * @throws ColonnadeError `unprocessable`
 */
export function resolveRepositoryUpdate(
  update: RepositoryUpdate,
  before: Contents | undefined,
  teams: Teams,
): Contents {
  const { owns, trusts = listTrusts(before) } = update;
  if (new Set(trusts.map(({ ci }) => ci)).size < trusts.length)
    throw createFieldError('trusts', 'a CI rule is named twice');
  const team = update.team === undefined ? before?.team : update.team && copyTeam(update.team, teams);
  if (!team) {
    if (owns === undefined) throw createFieldError('owns', 'is missing', { reason: 'missing_field' });
    if (owns.length === 0) throw createFieldError('owns', 'name at least one scope');
    return { owns, trusts };
  }
  const contents = { owns: [], trusts: [], team: { ...team, trusts } };
  if (owns === undefined || isDeepStrictEqual(owns, listVisibleScopes(before?.team ? before : contents)))
    return contents;
  throw createFieldError(
    'owns',
    `a repository of the team ${team.name} owns the team's collections and minions; omit owns, or set team to null`,
  );
}

/** Leaves out a team's minions, because `owns` has no kind of scope for them. */
export function listVisibleScopes(repository: Omit<Contents, 'trusts'>): RepositoryScope[] {
  return listRepositoryScopes(repository).filter((scope) => scope.kind !== 'minions');
}

function copyTeam(name: string, teams: Teams) {
  const team = findTeam(teams, name);
  if (team === undefined) throw createFieldError('team', `sign_in.teams declares no team ${name}`);
  return { name, collections: team.collections, minions: team.minions };
}
