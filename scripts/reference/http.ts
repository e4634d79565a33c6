import { describeRequest, getEventRefFromBody } from '../../packages/audit/src/http/describe-request.ts';
import { PERMISSIONS, ROLE_PERMISSIONS } from '../../packages/contracts/src/http/roles.ts';
import { OPERATIONS, type Operation } from '../../packages/contracts/src/index.ts';
import { inlineCode, renderPage, renderTable } from './markdown.ts';

export function renderHttpPage(): string {
  return renderPage(
    'HTTP operations',
    'A running pillar-api describes every operation at `/docs`, with its fields and an example request and response. This page lists what you need to grant roles and to write an [audit policy](../security/audit.md#the-policy). Start with [HTTP API](http-api.md) for your first requests and the conventions that all operations share.',
    'You need no token for `/healthz`, `/readyz`, `/openapi.json`, `/docs`, `/console/`, `/sign-in`, `/.well-known/openid-configuration` or `/.well-known/jwks.json`. `GET /metrics` requires `metrics:read`.',
    '## Permissions',
    renderTable(
      ['permission', 'roles'],
      PERMISSIONS.map((permission) => [inlineCode(permission), listRolesWith(permission).join(', ')]),
    ),
    'Only [workloads](../automation/identities.md) have the permissions `identity:…` and `event:…`.',
    '## Operations',
    'The last column has the verb and the resource that an audit policy matches. Those in bold are always recorded, whatever the policy says.',
    renderTable(['operation', 'permission', 'audited as'], (OPERATIONS as readonly Operation[]).map(toRow)),
  );
}

function listRolesWith(permission: (typeof PERMISSIONS)[number]): string[] {
  return Object.entries(ROLE_PERMISSIONS).flatMap(([role, permissions]) =>
    permissions.includes(permission) ? [role] : [],
  );
}

function toRow(operation: Operation): string[] {
  const { method, path, permission, floor } = operation;
  const audit = describeAudit(operation);
  return [
    inlineCode(`${method} ${path}`),
    permission === 'anonymous' ? 'none' : inlineCode(permission),
    floor ? `**${audit}**` : audit,
  ];
}

function describeAudit({ method, path: route }: Operation): string {
  const params = Object.fromEntries([...route.matchAll(/:(\w+)/gu)].map(([, param]) => [param ?? '', 'x']));
  const { verb, objectRef } = describeRequest({ method, route, params, query: {} });
  if (objectRef === undefined) return `${verb} ${route}`;
  // pillar-api replaces the object of these requests before it records them.
  const { resource, subresource } =
    objectRef.resource === 'events' ? getEventRefFromBody(undefined, undefined) : objectRef;
  return `${verb} ${subresource === undefined ? resource : `${resource}/${subresource}`}`;
}
