import { ColonnadeError, missingRecordErrorOptions, type Permission } from '@colonnade/contracts';
import { findPillarAccess } from '../access/pillar-access.ts';
import { createPermissionFilter } from '../auth/rights.ts';
import { createTaskLocator, ownsTaskMinions } from '../auth/task-places.ts';
import { implement, type Route } from '../http/route.ts';
import type { RouteDeps } from './deps.ts';

/** Answers "who can read this secret?" for auditors, and for the team that owns it. */
export function pillarAccessRoutes({
  estate,
  bus,
  kms,
  references,
  signInSettings,
  oidc,
}: RouteDeps): readonly Route[] {
  return [
    implement('GET /pillars/:pid/access', async ({ principal, permission, params, call }) => {
      const { access } = principal;
      const isAuditor = access.estateWide.has('token:read');
      if (!isAuditor && access.teams.length === 0) throw createRefusal();
      const deps = {
        store: estate.store,
        kms,
        bus,
        call,
        references,
        signInSettings,
        bearerRoles: oidc?.groupRoles ?? [],
      };
      const pillar = await estate.store.getPillar(params.pid);
      if (pillar === undefined)
        throw new ColonnadeError('not_found', 'there is no such pillar', missingRecordErrorOptions('pillar'));
      const task = pillar.tgtType === 'task' ? await estate.store.getTask(pillar.tgtId) : undefined;
      const place = { ...pillar, ...(task && (await createTaskLocator(access.tree)(task))) };
      if (!isAuditor) {
        // A team owns the places where its editors may write, whatever this caller's role in it.
        const teams = access.teams.map((grant) => ({ ...grant, role: 'editor' as const }));
        const owner = { access: { ...access, estateWide: new Set<Permission>(), scoped: [], teams } };
        const isOwned = await createPermissionFilter(owner, 'pillar:write');
        if (!isOwned(place) || (task && !(await ownsTaskMinions(principal, task)))) throw createRefusal();
      }
      const canRead = await createPermissionFilter(principal, permission);
      return { body: await findPillarAccess(deps, { pillar, place }, { isAuditor, canRead }) };
    }),
  ];
}

function createRefusal(): ColonnadeError {
  return new ColonnadeError(
    'forbidden',
    'this needs the permission token:read (roles: auditor, admin), or a role in the team that owns the pillar',
    { reason: 'needs_right', details: { permission: 'token:read', place: 'estate' } },
  );
}
