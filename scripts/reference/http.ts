import { describeRequest, getEventRefFromBody } from '../../packages/audit/src/http/describe-request.ts';
import { PERMISSIONS, ROLE_PERMISSIONS } from '../../packages/contracts/src/http/roles.ts';
import { buildInlineOpenApi } from '../../services/pillar-api/src/openapi/build.ts';
import { inlineCode, renderPage, renderTable } from './markdown.ts';

/** The subset of the OpenAPI document that this page uses. */
type Schema = {
  $ref?: string;
  type?: string | string[];
  description?: string;
  enum?: readonly unknown[];
  const?: unknown;
  anyOf?: readonly Schema[];
  items?: Schema;
  properties?: Readonly<Record<string, Schema>>;
  required?: readonly string[];
  minimum?: number;
  maximum?: number;
  minItems?: number;
  maxItems?: number;
};
type Parameter = { name: string; in: string; required: boolean; description?: string; schema: Schema };
type Operation = {
  tags: readonly string[];
  summary: string;
  description: string;
  parameters?: readonly Parameter[];
  requestBody?: { content: Readonly<Record<string, { schema: Schema }>> };
};
type Field = { name: string; schema: Schema; required: boolean; inQuery: boolean; text: string };

export function renderHttpPage(): string {
  const { paths } = buildInlineOpenApi() as {
    paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  };
  const operations = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => {
      const name = `${method.toUpperCase()} ${path.replaceAll(/\{(\w+)\}/gu, ':$1')}`;
      return { tag: operation.tags[0] ?? '', text: renderOperation(name, operation) };
    }),
  );
  const sections = [...Map.groupBy(operations, ({ tag }) => tag)].map(([tag, tagOperations]) =>
    [`## ${tag}`, ...tagOperations.map(({ text }) => text)].join('\n\n'),
  );
  return renderPage(
    'HTTP operations',
    'Start with [HTTP API](http-api.md) for your first requests and the conventions that all operations share. A running pillar-api serves an example request and response for each operation at `/docs`. Below, *Audit* gives the verb and resource that an [audit policy](../security/audit.md#the-policy) matches.',
    'You need no token for `/healthz`, `/readyz`, `/openapi.json`, `/docs`, `/console/`, `/sign-in`, `/.well-known/openid-configuration` or `/.well-known/jwks.json`. `GET /metrics` requires `metrics:read`.',
    '## Permissions',
    renderTable(
      ['permission', 'roles'],
      PERMISSIONS.map((permission) => [inlineCode(permission), listRolesWith(permission).join(', ')]),
    ),
    'Only [workloads](../automation/identities.md) have the permissions `identity:…` and `event:…`.',
    ...sections,
  );
}

function listRolesWith(permission: (typeof PERMISSIONS)[number]): string[] {
  return Object.entries(ROLE_PERMISSIONS).flatMap(([role, permissions]) =>
    permissions.includes(permission) ? [role] : [],
  );
}

function renderOperation(name: string, operation: Operation): string {
  const fields = listFields(operation);
  const rows = fields.map((field) => [
    `${inlineCode(field.name)}${field.inQuery ? ' (query)' : ''}`,
    `${describeSchema(field.schema)}${field.required ? ', required' : ''}`,
    field.text,
  ]);
  return [
    `### ${name}`,
    `${operation.summary.replace(/\.?$/u, '.')} ${operation.description}${describeAudit(name)}`,
    ...(rows.length === 0 ? [] : [renderTable(['field', 'kind', 'meaning'], rows)]),
  ].join('\n\n');
}

function describeAudit(name: string): string {
  const [method = '', route = ''] = name.split(' ');
  const params = Object.fromEntries([...route.matchAll(/:(\w+)/gu)].map(([, param]) => [param ?? '', 'x']));
  const { verb, objectRef } = describeRequest({ method, route, params, query: {} });
  if (objectRef === undefined) return '';
  // pillar-api replaces the object of these requests before it records them.
  const { resource, subresource } =
    objectRef.resource === 'events' ? getEventRefFromBody(undefined, undefined) : objectRef;
  return ` *Audit: \`${verb}\` \`${subresource === undefined ? resource : `${resource}/${subresource}`}\`.*`;
}

function listFields({ parameters = [], requestBody }: Operation): Field[] {
  const queryFields = parameters
    .filter((parameter) => parameter.in === 'query')
    .map(({ description: text = '', ...parameter }) => ({ ...parameter, text, inQuery: true }));
  const body = requestBody?.content['application/json']?.schema;
  const bodyFields = Object.entries(body?.properties ?? {}).map(([name, schema]) => ({
    name,
    schema,
    inQuery: false,
    text: schema.description ?? '',
    required: body?.required?.includes(name) === true,
  }));
  return [...queryFields, ...bodyFields];
}

/** Summarizes a schema in a few words, such as `1 to 500`. */
function describeSchema(schema: Schema): string {
  if (schema.$ref !== undefined) return 'object';
  if (schema.anyOf !== undefined) return [...new Set(schema.anyOf.map(describeSchema))].join(' or ');
  if (schema.enum !== undefined) return schema.enum.map((value) => inlineCode(String(value))).join(', ');
  if (schema.const !== undefined) return inlineCode(String(schema.const));
  const { type, items, minimum, maximum, maxItems } = schema;
  if (type === 'array') {
    return `list of ${items === undefined ? 'any' : describeSchema(items)}${maxItems === undefined ? '' : `, up to ${maxItems}`}`;
  }
  if (maximum === Number.MAX_SAFE_INTEGER)
    return minimum === -maximum ? 'integer' : `integer from ${minimum}`;
  if (type === 'integer' && minimum !== undefined && maximum !== undefined) return `${minimum} to ${maximum}`;
  return type === undefined ? 'any' : [type].flat().join(' or ').replace('string', 'text');
}
