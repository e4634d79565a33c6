import { describeRequest, getEventRefFromBody } from '../../packages/audit/src/http/describe-request.ts';
import { PERMISSIONS, ROLE_PERMISSIONS } from '../../packages/contracts/src/http/roles.ts';
import { OPERATIONS, type Operation } from '../../packages/contracts/src/index.ts';
import { inlineCode, renderPage, renderTable } from './markdown.ts';

type AuditedRequest = { resource: string; verb: string; isAlwaysRecorded: boolean };

export function renderHttpPage(): string {
  return renderPage(
    'HTTP operations',
    'A running pillar-api describes every operation at `/docs`, with the permission that it needs, its fields, and an example request and response. This page lists what you need to grant roles and to write an [audit policy](../security/audit.md#the-policy). Start with [HTTP API](http-api.md) for your first requests and the conventions that all operations share.',
    'You need no token for `/healthz`, `/readyz`, `/openapi.json`, `/docs`, `/console/`, `/sign-in`, `/.well-known/openid-configuration` or `/.well-known/jwks.json`. `GET /metrics` requires `metrics:read`.',
    '## Permissions',
    renderTable(
      ['permission', 'roles'],
      PERMISSIONS.map((permission) => [inlineCode(permission), listRolesWith(permission).join(', ')]),
    ),
    'Only [workloads](../automation/identities.md) have the permissions `identity:…` and `event:…`.',
    '## Audited resources',
    'An audit policy matches a request by its resource and verb. Verbs in bold are always recorded, whatever the policy says.',
    renderTable(['resource', 'verbs'], listResourceRows()),
  );
}

function listRolesWith(permission: (typeof PERMISSIONS)[number]): string[] {
  return Object.entries(ROLE_PERMISSIONS).flatMap(([role, permissions]) =>
    permissions.includes(permission) ? [role] : [],
  );
}

function listResourceRows(): string[][] {
  const requests = (OPERATIONS as readonly Operation[]).flatMap(
    (operation) => describeAudit(operation) ?? [],
  );
  return [...Map.groupBy(requests, ({ resource }) => resource)]
    .toSorted(([a], [b]) => a.localeCompare(b, 'en'))
    .map(([resource, group]) => [inlineCode(resource), formatVerbs(group)]);
}

function formatVerbs(requests: readonly AuditedRequest[]): string {
  return [...Map.groupBy(requests, ({ verb }) => verb)]
    .map(([verb, group]) => (group.every(({ isAlwaysRecorded }) => isAlwaysRecorded) ? `**${verb}**` : verb))
    .join(', ');
}

/** Returns undefined for a path that a policy matches with `nonResourceURLs`. */
function describeAudit({ method, path: route, floor }: Operation): AuditedRequest | undefined {
  const params = Object.fromEntries([...route.matchAll(/:(\w+)/gu)].map(([, param]) => [param ?? '', 'x']));
  const { verb, objectRef } = describeRequest({ method, route, params, query: {} });
  if (objectRef === undefined) return undefined;
  // pillar-api replaces the object of these requests before it records them.
  const { resource = '', subresource } =
    objectRef.resource === 'events' ? getEventRefFromBody(undefined, undefined) : objectRef;
  return {
    resource: subresource === undefined ? resource : `${resource}/${subresource}`,
    verb,
    isAlwaysRecorded: Boolean(floor),
  };
}
