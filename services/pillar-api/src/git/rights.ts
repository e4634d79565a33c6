import { ColonnadeError, type Permission, permissionsOf, type RepositoryTrust } from '@colonnade/contracts';
import type { RepositoryRecord } from '@colonnade/estate-store';
import { CI_PREFIX } from '@colonnade/identity';
import type { Principal } from '../auth/authenticate.ts';
import { requirePermission } from '../auth/rights.ts';

/**
 * The permissions that a repository can give its CI jobs. crypto-kms knows nothing of them, so `secret:reveal` lets a
 * job place secrets but not read them.
 */
const ALLOWED: Readonly<Record<RepositoryTrust['allow'][number], Permission>> = {
  'salt-control': 'pillar:salt-control',
  'secret-refs': 'secret:reveal',
};

function trustOf({ sub, identity }: Principal, repository: RepositoryRecord | undefined) {
  return identity?.kind === 'ci' ? repository?.trusts.find(({ ci }) => sub === CI_PREFIX + ci) : undefined;
}

export function isTrustedToApply(principal: Principal, repository: RepositoryRecord): boolean {
  return trustOf(principal, repository)?.may === 'apply';
}

/**
 * Authorizes a pull or a plan, both of which show plain values.
 * @throws ColonnadeError `forbidden`
 */
export function requireReading(principal: Principal, repository: RepositoryRecord | undefined): void {
  if (trustOf(principal, repository) === undefined) requireOwn(principal, 'estate:read', 'plan');
}

/**
 * Returns the caller with the permissions to plan with. A CI job gets the permissions of the jobs that apply, so that a
 * forbidden write shows up in the plan. A person's plan never fails on permissions, since someone else may apply it.
 * @throws ColonnadeError `forbidden`
 */
export function asPlanner(principal: Principal, repository: RepositoryRecord | undefined): Principal {
  requireReading(principal, repository);
  const appliers = repository?.trusts.filter(({ may }) => may === 'apply') ?? [];
  const isJob = trustOf(principal, repository) !== undefined && appliers.length > 0;
  return withRights(principal, isJob ? rightsOfJobs(appliers) : permissionsOf(['admin']));
}

/**
 * Returns the caller with its permissions in the repository's scopes.
 * @throws ColonnadeError `forbidden`
 */
export function asApplier(principal: Principal, repository: RepositoryRecord | undefined): Principal {
  const trust = trustOf(principal, repository);
  if (trust?.may === 'apply') return withRights(principal, rightsOfJobs([trust]));
  // Don't suggest trusting this rule to apply, because pull requests probably sign in with it.
  if (trust !== undefined && !principal.access.whole.has('pillar:write'))
    throw new ColonnadeError(
      'forbidden',
      `the repository "${repository?.id}" allows ${principal.sub} only to plan: sign in with the rule for the main branch`,
    );
  requireOwn(principal, 'pillar:write', 'apply');
  return withRights(principal, []);
}

/** Whether any of the repository's CI jobs may apply, and with this permission if one is given. */
export function jobsMayApply(repository: RepositoryRecord | undefined, permission?: Permission): boolean {
  const appliers = repository?.trusts.filter(({ may }) => may === 'apply') ?? [];
  return appliers.length > 0 && (permission === undefined || rightsOfJobs(appliers).includes(permission));
}

/** Returns the caller with only an editor's permissions. */
export function asEditor(principal: Principal): Principal {
  const access = { ...principal.access, whole: new Set<Permission>(), scoped: [] };
  return withRights({ ...principal, access }, permissionsOf(['editor']));
}

function requireOwn({ access, identity, sub }: Principal, permission: Permission, what: string): void {
  if (identity?.kind !== 'ci') requirePermission(access.whole, permission);
  if (access.whole.has(permission)) return;
  const how = `colonnade repository trust NAME --ci ${sub.slice(CI_PREFIX.length)} --may ${what}`;
  throw new ColonnadeError(
    'forbidden',
    `the repository doesn't exist, or doesn't allow ${sub} to ${what}; an admin can allow it with: ${how}`,
  );
}

function rightsOfJobs(trusts: readonly RepositoryTrust[]): Permission[] {
  return [...permissionsOf(['editor']), ...trusts.flatMap(({ allow }) => allow.map((one) => ALLOWED[one]))];
}

/**
 * Adds permissions to the caller. They always include `collection:assign-owner`, because files don't name owners and
 * new collections belong to the repository's owner.
 */
export function withRights(principal: Principal, more: Iterable<Permission>): Principal {
  const whole = new Set<Permission>([...principal.access.whole, ...more, 'collection:assign-owner']);
  return { ...principal, permissions: whole, access: { ...principal.access, whole } };
}
