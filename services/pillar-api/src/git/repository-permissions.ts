import {
  ColonnadeError,
  findTeam,
  getRolePermissions,
  listTeamGrantsWith,
  type Permission,
  type RepositoryTrust,
  TEAM_ROLE_PERMISSIONS,
  type Team,
  type Teams,
} from '@colonnade/contracts';
import type { RepositoryRecord } from '@colonnade/estate-store';
import { CI_USER_PREFIX } from '@colonnade/identity';
import type { Principal } from '../auth/authenticate.ts';
import { requireEstatePermission } from '../auth/rights.ts';

const ONLY_SCOPED_HINT = 'the caller has it only within a scope, but files need it for the whole estate';

/**
 * The permissions that a repository can give its CI jobs. crypto-kms knows nothing of them, so `secret:reveal` lets a
 * job place secrets but not read them.
 */
const JOB_PERMISSIONS: Readonly<Record<RepositoryTrust['allow'][number], Permission>> = {
  'salt-control': 'pillar:salt-control',
  'secret-refs': 'secret:reveal',
};

const TEAM_HINT =
  'a team\'s role covers only the team\'s own repository, which "colonnade repository list" shows. For the first pull, add --repository NAME';

type RepositoryTeam = NonNullable<RepositoryRecord['team']>;

export function listTrusts(
  repository: Pick<RepositoryRecord, 'trusts' | 'team'> | undefined,
): readonly RepositoryTrust[] {
  return (repository?.team ?? repository)?.trusts ?? [];
}

function listAppliers(repository: RepositoryRecord | undefined): RepositoryTrust[] {
  return listTrusts(repository).filter(({ may }) => may === 'apply');
}

function findTrust({ sub, identity }: Principal, repository: RepositoryRecord | undefined) {
  return identity?.kind === 'ci'
    ? listTrusts(repository).find(({ ci }) => sub === CI_USER_PREFIX + ci)
    : undefined;
}

/** Whether the caller's own roles have a permission in all of a repository's scopes. */
export function hasRepositoryPermission(
  { access }: Pick<Principal, 'access'>,
  repository: RepositoryRecord | undefined,
  permission: Permission,
): boolean {
  return (
    access.estateWide.has(permission) ||
    listTeamGrantsWith(access, permission).some(({ team }) => team === repository?.team?.name)
  );
}

/**
 * Returns the declaration of a repository's team.
 * @throws ColonnadeError `conflict` if the repository has a scope that the team has lost
 */
export function requireCurrentTeam(
  id: string,
  { name, collections, minions }: RepositoryTeam,
  teams: Teams,
): Team {
  const team = findTeam(teams, name);
  if (team === undefined)
    throw new ColonnadeError(
      'conflict',
      `the repository ${id} belongs to the team ${name}, which sign_in.teams no longer declares; an admin must declare it again, or change or delete the repository`,
    );
  const lost =
    collections.find((collection) => !team.collections.includes(collection)) ??
    minions.find((pattern) => !team.minions.includes(pattern));
  if (lost === undefined) return team;
  throw new ColonnadeError(
    'conflict',
    `the repository ${id} owns ${lost}, which the team ${name} no longer lists; an admin must run "colonnade repository set ${id} --team ${name}"`,
  );
}

export function isTrustedToApply(principal: Principal, repository: RepositoryRecord): boolean {
  return findTrust(principal, repository)?.may === 'apply';
}

/**
 * Authorizes a pull or a plan, both of which show plain values.
 * @throws ColonnadeError `forbidden`
 */
export function requireRepositoryRead(principal: Principal, repository: RepositoryRecord | undefined): void {
  if (findTrust(principal, repository) === undefined)
    requireOwnPermission(principal, repository, 'estate:read', 'plan');
}

/**
 * Returns the caller with the permissions to plan with. A CI job gets the permissions of the jobs that apply, so that a
 * forbidden write shows up in the plan. A person's plan never fails on permissions, since someone else may apply it.
 * A team's member gets only what anyone in the team could have, because a wider plan would show what they may not read.
 * @throws ColonnadeError `forbidden` | `conflict`
 */
export function authorizePlanner(
  principal: Principal,
  repository: RepositoryRecord | undefined,
  teams: Teams,
): Principal {
  requireRepositoryRead(principal, repository);
  const appliers = listAppliers(repository);
  if (findTrust(principal, repository) !== undefined && appliers.length > 0)
    return borrowPermissions(principal, repository, teams, listJobPermissions(appliers));
  const planner = borrowPermissions(principal, repository, teams, [...getRolePermissions(['admin'])]);
  return principal.access.estateWide.has('estate:read')
    ? withPermissions(planner, getRolePermissions(['admin']))
    : planner;
}

/**
 * Returns the caller with its permissions in the repository's scopes.
 * @throws ColonnadeError `forbidden` | `conflict`
 */
export function authorizeApplier(
  principal: Principal,
  repository: RepositoryRecord | undefined,
  teams: Teams,
): Principal {
  const trust = findTrust(principal, repository);
  if (trust?.may === 'apply')
    return borrowPermissions(principal, repository, teams, listJobPermissions([trust]));
  // Don't suggest trusting this rule to apply, because pull requests probably sign in with it.
  if (trust !== undefined && !hasRepositoryPermission(principal, repository, 'pillar:write'))
    throw new ColonnadeError(
      'forbidden',
      `the repository "${repository?.id}" allows ${principal.sub} only to plan: sign in with the rule for the main branch`,
    );
  requireOwnPermission(principal, repository, 'pillar:write', 'apply');
  if (repository?.team !== undefined) requireCurrentTeam(repository.id, repository.team, teams);
  return principal.access.estateWide.has('pillar:write') ? withPermissions(principal, []) : principal;
}

/** Adds permissions to the caller. A team's repository lends the team's roles, and nothing for the whole estate. */
function borrowPermissions(
  principal: Principal,
  repository: RepositoryRecord | undefined,
  teams: Teams,
  borrowed: readonly Permission[],
): Principal {
  if (repository?.team === undefined) return withPermissions(principal, borrowed);
  const team = { ...requireCurrentTeam(repository.id, repository.team, teams), team: repository.team.name };
  const roles = borrowed.includes('secret:reveal')
    ? (['editor', 'secret-reader'] as const)
    : (['editor'] as const);
  const permissions = new Set([
    ...principal.permissions,
    ...roles.flatMap((role) => TEAM_ROLE_PERMISSIONS[role]),
    // This has no scope of its own: it applies wherever the caller may write.
    ...borrowed.filter((permission) => permission === 'pillar:salt-control'),
  ]);
  const grants = [...principal.access.teams, ...roles.map((role) => ({ ...team, role }))];
  return { ...principal, permissions, access: { ...principal.access, teams: grants } };
}

/** Whether any of the repository's CI jobs may apply, and with this permission if one is given. */
export function canCiJobsApply(repository: RepositoryRecord | undefined, permission?: Permission): boolean {
  const appliers = listAppliers(repository);
  return (
    appliers.length > 0 && (permission === undefined || listJobPermissions(appliers).includes(permission))
  );
}

/** Returns the caller with only an editor's permissions. */
export function toEditorPrincipal(principal: Principal): Principal {
  const teams = principal.access.teams.filter(({ role }) => role === 'editor');
  const access = { ...principal.access, estateWide: new Set<Permission>(), scoped: [], teams };
  return withPermissions({ ...principal, access }, getRolePermissions(['editor']));
}

/** Returns the caller with only the roles of an editor and secret-reader in the repository's team. */
export function toTeamSecretReader(
  principal: Principal,
  repository: RepositoryRecord,
  teams: Teams,
): Principal {
  const access = { ...principal.access, estateWide: new Set<Permission>(), scoped: [], teams: [] };
  return borrowPermissions({ ...principal, access }, repository, teams, ['secret:reveal']);
}

function requireOwnPermission(
  { access, identity, sub, permissions }: Principal,
  repository: RepositoryRecord | undefined,
  permission: Permission,
  action: string,
): void {
  if (hasRepositoryPermission({ access }, repository, permission)) return;
  const hint = listTeamGrantsWith(access, permission).length > 0 ? TEAM_HINT : ONLY_SCOPED_HINT;
  if (identity?.kind !== 'ci')
    requireEstatePermission(access, permission, permissions.has(permission) ? hint : undefined);
  const command = `colonnade repository trust NAME --ci ${sub.slice(CI_USER_PREFIX.length)} --may ${action}`;
  throw new ColonnadeError(
    'forbidden',
    `the repository doesn't exist, or doesn't allow ${sub} to ${action}; an admin can allow it with: ${command}`,
  );
}

function listJobPermissions(trusts: readonly RepositoryTrust[]): Permission[] {
  return [
    ...getRolePermissions(['editor']),
    ...trusts.flatMap(({ allow }) => allow.map((allowance) => JOB_PERMISSIONS[allowance])),
  ];
}

/**
 * Adds permissions to the caller. They always include `collection:assign-owner`, because files don't name owners and
 * new collections belong to the repository's owner.
 */
export function withPermissions(principal: Principal, extraPermissions: Iterable<Permission>): Principal {
  const permissions = new Set<Permission>([
    ...principal.access.estateWide,
    ...extraPermissions,
    'collection:assign-owner',
  ]);
  return { ...principal, permissions, access: { ...principal.access, estateWide: permissions } };
}
