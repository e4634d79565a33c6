import {
  ColonnadeError,
  getRolePermissions,
  type Permission,
  type RepositoryTrust,
} from '@colonnade/contracts';
import type { RepositoryRecord } from '@colonnade/estate-store';
import { CI_USER_PREFIX } from '@colonnade/identity';
import type { Principal } from '../auth/authenticate.ts';
import { requirePermission } from '../auth/rights.ts';

const ONLY_SCOPED_HINT = 'the caller has it only within a scope, but files need it for the whole estate';

/**
 * The permissions that a repository can give its CI jobs. crypto-kms knows nothing of them, so `secret:reveal` lets a
 * job place secrets but not read them.
 */
const JOB_PERMISSIONS: Readonly<Record<RepositoryTrust['allow'][number], Permission>> = {
  'salt-control': 'pillar:salt-control',
  'secret-refs': 'secret:reveal',
};

function findTrust({ sub, identity }: Principal, repository: RepositoryRecord | undefined) {
  return identity?.kind === 'ci'
    ? repository?.trusts.find(({ ci }) => sub === CI_USER_PREFIX + ci)
    : undefined;
}

export function isTrustedToApply(principal: Principal, repository: RepositoryRecord): boolean {
  return findTrust(principal, repository)?.may === 'apply';
}

/**
 * Authorizes a pull or a plan, both of which show plain values.
 * @throws ColonnadeError `forbidden`
 */
export function requireRepositoryRead(principal: Principal, repository: RepositoryRecord | undefined): void {
  if (findTrust(principal, repository) === undefined) requireOwnPermission(principal, 'estate:read', 'plan');
}

/**
 * Returns the caller with the permissions to plan with. A CI job gets the permissions of the jobs that apply, so that a
 * forbidden write shows up in the plan. A person's plan never fails on permissions, since someone else may apply it.
 * @throws ColonnadeError `forbidden`
 */
export function authorizePlanner(principal: Principal, repository: RepositoryRecord | undefined): Principal {
  requireRepositoryRead(principal, repository);
  const appliers = repository?.trusts.filter(({ may }) => may === 'apply') ?? [];
  const isJob = findTrust(principal, repository) !== undefined && appliers.length > 0;
  return withPermissions(principal, isJob ? listJobPermissions(appliers) : getRolePermissions(['admin']));
}

/**
 * Returns the caller with its permissions in the repository's scopes.
 * @throws ColonnadeError `forbidden`
 */
export function authorizeApplier(principal: Principal, repository: RepositoryRecord | undefined): Principal {
  const trust = findTrust(principal, repository);
  if (trust?.may === 'apply') return withPermissions(principal, listJobPermissions([trust]));
  // Don't suggest trusting this rule to apply, because pull requests probably sign in with it.
  if (trust !== undefined && !principal.access.estateWide.has('pillar:write'))
    throw new ColonnadeError(
      'forbidden',
      `the repository "${repository?.id}" allows ${principal.sub} only to plan: sign in with the rule for the main branch`,
    );
  requireOwnPermission(principal, 'pillar:write', 'apply');
  return withPermissions(principal, []);
}

/** Whether any of the repository's CI jobs may apply, and with this permission if one is given. */
export function canCiJobsApply(repository: RepositoryRecord | undefined, permission?: Permission): boolean {
  const appliers = repository?.trusts.filter(({ may }) => may === 'apply') ?? [];
  return (
    appliers.length > 0 && (permission === undefined || listJobPermissions(appliers).includes(permission))
  );
}

/** Returns the caller with only an editor's permissions. */
export function toEditorPrincipal(principal: Principal): Principal {
  const access = { ...principal.access, estateWide: new Set<Permission>(), scoped: [] };
  return withPermissions({ ...principal, access }, getRolePermissions(['editor']));
}

function requireOwnPermission(
  { access, identity, sub, permissions }: Principal,
  permission: Permission,
  action: string,
): void {
  const hint = permissions.has(permission) ? ONLY_SCOPED_HINT : undefined;
  if (identity?.kind !== 'ci') requirePermission(access.estateWide, permission, hint);
  if (access.estateWide.has(permission)) return;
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
