import {
  buildRuleJsonSchemas,
  getFieldDescription,
  hasWriteOutcome,
  OPERATIONS,
  type Operation,
  PROBLEM_MEDIA_TYPE,
  requiresIfMatch,
  schemaRef,
  toJsonSchema,
  zProblemDocument,
  zProposalView,
  zWriteOutcome,
} from '@colonnade/contracts';
import { buildEventSchemas, PUBLISH_BODIES_BY_MEDIA_TYPE, PUBLISH_HEADERS, WEBHOOKS } from './events.ts';
import { buildLinks, toOperationId } from './links.ts';
import { SCHEMA_NAMES } from './names.ts';
import { BINARY_SCHEMA, toQuerySchema, toResponseSchema } from './schemas.ts';
import { shareSchemas } from './share-schemas.ts';

type Json = Record<string, unknown>;

/**
 * Builds the OpenAPI 3.1 document. It is generated from the schemas that validate requests and responses, so it cannot
 * drift from them.
 */
export function buildOpenApi(): Json {
  return shareSchemas(buildInlineOpenApi(), SCHEMA_NAMES);
}

/** Builds the document with each operation's schemas spelled out in place. */
export function buildInlineOpenApi(): Json {
  const paths: Record<string, Json> = {};
  for (const operation of OPERATIONS as readonly Operation[]) {
    const path = operation.path.replace(/:(\w+)/gu, '{$1}');
    paths[path] = { ...paths[path], [operation.method.toLowerCase()]: buildOperation(operation) };
  }
  return {
    openapi: '3.1.1',
    info: {
      title: 'Colonnade',
      version: '1',
      summary: 'Pillar data for a Salt estate, with encrypted secrets',
      license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
      description:
        'Bodies are JSON in UTF-8; integers stay integers and floats stay floats (`1` is not `1.0`). To change a record, send If-Match with the ETag that you read. ' +
        'Errors are application/problem+json (RFC 9457) with a stable `code`. IDs cannot contain `:`, `;`, `,` or control characters. ' +
        'Later releases add fields and enumeration values to responses, at any depth, and clients must tolerate them. Requests with unknown fields are refused.',
    },
    security: [{ bearer: [] }],
    paths,
    webhooks: WEBHOOKS,
    components: {
      schemas: {
        Problem: toResponseSchema(zProblemDocument),
        Proposal: toResponseSchema(zProposalView),
        WriteOutcome: toResponseSchema(zWriteOutcome),
        ...buildRuleJsonSchemas(),
        ...buildEventSchemas(),
      },
      headers: HEADERS,
      securitySchemes: {
        bearer: {
          type: 'http',
          scheme: 'bearer',
          description:
            'An API token (`col_<id>_<secret>`), or a JWT from the configured OpenID Connect issuer.',
        },
      },
    },
  };
}

const HEADERS = {
  ETag: {
    description: 'The version of the record. Send it as If-Match to change the record.',
    schema: { type: 'string' },
  },
  'Audit-ID': { description: "The ID of this request's audit record.", schema: { type: 'string' } },
  'Colonnade-Emergency': {
    description: 'After an emergency write: the ID of the proposal that records it.',
    schema: { type: 'string' },
  },
  'Colonnade-Filtered': {
    description: "`true` on a list that the caller's scoped roles may have shortened.",
    schema: { type: 'string' },
  },
  'Preference-Applied': {
    description: '`outcome`, if the response has the field `outcome`.',
    schema: { type: 'string' },
  },
  'RateLimit-Remaining': {
    description: 'The number of requests that you can still send without waiting.',
    schema: { type: 'integer' },
  },
  'Retry-After': { description: 'Seconds to wait.', schema: { type: 'integer' } },
};

const PROPOSAL_RESPONSE = {
  description: 'Nothing was written: the change is now a proposal awaiting approval',
  headers: headerRefs('Audit-ID', 'RateLimit-Remaining'),
  content: { 'application/json': { schema: schemaRef('Proposal') } },
};

const OUTCOME_FIELD = {
  outcome: { ...schemaRef('WriteOutcome'), description: 'Only after a write with `Prefer: outcome`.' },
};

const OUTCOME_ONLY_RESPONSE = {
  description: 'Done, for a request with `Prefer: outcome`',
  headers: headerRefs('Audit-ID', 'RateLimit-Remaining', 'Colonnade-Emergency', 'Preference-Applied'),
  content: { 'application/json': { schema: { type: 'object', properties: OUTCOME_FIELD } } },
};

const UNCHANGED_RESPONSE = {
  description: 'Unchanged, and not recorded in the audit log',
  headers: headerRefs('ETag', 'Audit-ID', 'RateLimit-Remaining'),
};

function buildOperation(operation: Operation): Json {
  const { name, path, summary, status, otherStatus, accepts } = operation;
  const parameters = buildParameters(operation);
  return {
    operationId: toOperationId(operation),
    tags: [path.split('/')[1] ?? name],
    summary,
    description: describePermissions(operation),
    ...(operation.permission === 'anonymous' && { security: [] }),
    ...(parameters.length === 0 ? {} : { parameters }),
    ...(accepts === undefined ? buildRequestBody(operation) : buildStreamBody(accepts)),
    responses: {
      [String(status)]: buildResponse(operation, status === 201 ? 'Created' : 'Done'),
      ...(otherStatus === undefined
        ? {}
        : {
            [String(otherStatus)]:
              otherStatus === 304 ? UNCHANGED_RESPONSE : buildResponse(operation, 'Done'),
          }),
      ...(status === 204 && hasWriteOutcome(operation) && { 200: OUTCOME_ONLY_RESPONSE }),
      ...(operation.reviewable && { 202: PROPOSAL_RESPONSE }),
      default: {
        description: 'A problem',
        headers: headerRefs('Audit-ID', 'Retry-After'),
        content: { [PROBLEM_MEDIA_TYPE]: { schema: schemaRef('Problem') } },
      },
    },
  };
}

const SCOPES = {
  target: ' on the target',
  estate: ' for the whole estate',
  none: '',
} as const;

const SERVICE_ACCESS = {
  own: " A service's identity may use it for that service.",
  subscribed: " A service's identity gets only the types that it subscribes to.",
} as const;

function describePermissions(operation: Operation): string {
  const { permission, scope, service, floor, idempotency, otherStatus } = operation;
  const exception = otherStatus === 304 ? ', unless the status is 304' : '';
  const auditNote = floor ? ` Always recorded in the audit log${exception}.` : '';
  const idempotencyNote = idempotency === 'kept' ? ' Accepts an Idempotency-Key.' : '';
  if (permission === 'anonymous') return `Needs no token.${auditNote}`;
  return `Needs the permission \`${permission}\`${SCOPES[scope]}.${service ? SERVICE_ACCESS[service] : ''}${auditNote}${idempotencyNote}`;
}

const OPERATIONS_WITH_NEW_VALUES: readonly string[] = [
  'POST /pillars',
  'PUT /pillars/:pid',
  'PUT /pillars/:pid/outline',
  'POST /pillars/:pid/rename',
  'POST /tasks',
  'PUT /tasks/template/:tpl_id/defaults',
  'POST /import',
];
const GUESS_HEADERS = [
  buildHeaderParameter(
    'Colonnade-Guess-Secrets',
    '`true` refuses a new plain value that looks like a secret.',
  ),
  buildHeaderParameter(
    'Colonnade-Not-Secret',
    'The paths that `Colonnade-Guess-Secrets` accepts, as percent-encoded globs, separated by commas.',
  ),
];

function buildParameters(operation: Operation): Json[] {
  const { path, query, idempotency, answers, example = {} } = operation;
  const inPath = [...path.matchAll(/:(\w+)/gu)].map(([, name = '']) => ({
    name,
    in: 'path',
    required: true,
    schema: { type: 'string', minLength: 1 },
    ...buildExample(example.params?.[name]),
  }));
  const { properties = {}, required } = toQuerySchema(query) as {
    properties?: Record<string, Json>;
    required?: string[];
  };
  const inQuery = Object.entries(properties).map(([name, schema]) => ({
    name,
    in: 'query',
    required: required?.includes(name) === true,
    schema,
    description: getFieldDescription(operation, name),
    ...buildExample(example.query?.[name], schema),
  }));
  const headers = [
    buildConditionHeaders(operation),
    isPublish(operation) ? PUBLISH_HEADERS : [],
    operation.method !== 'GET' && operation.floor
      ? buildHeaderParameter(
          'Colonnade-Reason',
          'The reason for this request, percent-encoded. It is kept in the history and the audit log.',
        )
      : [],
    OPERATIONS_WITH_NEW_VALUES.includes(operation.name) ? GUESS_HEADERS : [],
    idempotency === 'kept'
      ? buildHeaderParameter(
          'Idempotency-Key',
          'A unique string. Repeating a request with the same key returns the first response and changes nothing.',
        )
      : [],
    hasWriteOutcome(operation)
      ? buildHeaderParameter(
          'Prefer',
          '`outcome` adds the field `outcome` to the response, which says what changed and for how many minions. Counting them can delay the write by up to three seconds, which `outcome; affected=omit` avoids.',
        )
      : [],
    answers?.includes('text/event-stream')
      ? buildHeaderParameter('Last-Event-ID', 'Resume after the event with this id.')
      : [],
  ];
  return [...inPath, ...inQuery, ...headers.flat()];
}

function buildExample(text: string | undefined, { type }: Json = {}): Json {
  if (text === undefined) return {};
  const sample = resolveSample(text);
  return { example: type === 'integer' || type === 'boolean' ? JSON.parse(sample) : sample };
}

function isPublish({ name }: Operation): boolean {
  return name === 'POST /events';
}

function buildConditionHeaders(operation: Operation): Json[] {
  if (!requiresIfMatch(operation))
    return Object.entries(operation.conditions ?? {}).map(([name, when]) => buildHeaderParameter(name, when));
  return [{ ...buildHeaderParameter('If-Match', 'The ETag that you read, or `*`.'), required: true }];
}

function buildHeaderParameter(name: string, description: string): Json {
  return { name, in: 'header', required: false, description, schema: { type: 'string' } };
}

function buildRequestBody(operation: Operation): Json {
  const { body, example } = operation;
  const schema = withDescriptions(operation, toJsonSchema(body));
  if (isEmptySchema(schema)) return {};
  const required = !body.safeParse(undefined).success;
  const exampleBody =
    example?.body === undefined ? undefined : fillPlaceholders(example.body, resolveBodySample);
  const sample = exampleBody === undefined ? {} : { example: exampleBody };
  const content = {
    'application/json': { schema, ...sample },
    ...(isPublish(operation) && PUBLISH_BODIES_BY_MEDIA_TYPE),
  };
  return { requestBody: { required, content } };
}

/** Adds a description to each field of a schema. */
function withDescriptions(operation: Operation, schema: Json): Json {
  const properties = Object.entries((schema.properties ?? {}) as Record<string, Json>);
  if (properties.length === 0) return schema;
  const described = properties.map(([field, fieldSchema]) => [
    field,
    { ...fieldSchema, description: getFieldDescription(operation, field) },
  ]);
  return { ...schema, properties: Object.fromEntries(described) };
}

/** Describes a streamed body as a file. docs/pillars/import-export.md documents its records. */
function buildStreamBody(mediaTypes: readonly string[]): Json {
  return { requestBody: { required: true, content: buildFileContent(mediaTypes) } };
}

function buildFileContent(mediaTypes: readonly string[]): Json {
  return Object.fromEntries(mediaTypes.map((mediaType) => [mediaType, { schema: BINARY_SCHEMA }]));
}

/** OpenAPI 3.1 cannot describe the items of a stream, so use the extension that became `itemSchema` in 3.2. */
function buildEventStreamContent(events: NonNullable<Operation['events']>): Json {
  const oneOf = Object.entries(events).map(([name, data]) => ({
    type: 'object',
    required: ['event', 'data'],
    properties: {
      event: { const: name },
      id: { type: 'string' },
      data: { type: 'string', contentMediaType: 'application/json', contentSchema: toResponseSchema(data) },
    },
  }));
  return { 'text/event-stream': { 'x-oai-itemSchema': { oneOf } } };
}

function buildResponse(operation: Operation, description: string): Json {
  const { answer, answers, events } = operation;
  const schema = toResponseSchema(answer);
  const emergency = operation.reviewable ? (['Colonnade-Emergency'] as const) : [];
  const isScoped = operation.scope === 'target' || operation.name === 'GET /proposals';
  const isList = Object.hasOwn(schema.properties ?? {}, 'items');
  const filtered = isScoped && isList ? (['Colonnade-Filtered'] as const) : [];
  const headers = headerRefs('ETag', 'Audit-ID', 'RateLimit-Remaining', ...emergency, ...filtered);
  if (events !== undefined) return { description, headers, content: buildEventStreamContent(events) };
  if (answers !== undefined) return { description, headers, content: buildFileContent(answers) };
  if (isEmptySchema(schema)) return { description, headers };
  const links = buildLinks(operation);
  if (hasWriteOutcome(operation)) schema.properties = { ...(schema.properties as Json), ...OUTCOME_FIELD };
  return {
    description,
    headers: { ...headers, ...(hasWriteOutcome(operation) && headerRefs('Preference-Applied')) },
    content: { 'application/json': { schema } },
    ...(Object.keys(links).length === 0 ? {} : { links }),
  };
}

function headerRefs(...names: readonly (keyof typeof HEADERS)[]): Json {
  return Object.fromEntries(names.map((name) => [name, { $ref: `#/components/headers/${name}` }]));
}

function isEmptySchema(schema: Json): boolean {
  return schema.type === 'object' && Object.keys((schema.properties ?? {}) as object).length === 0;
}

/** Replaces each `$name` placeholder in a body with the result of `lookUp`. */
export function fillPlaceholders(
  body: Readonly<Record<string, unknown>>,
  lookUp: (text: string) => unknown,
): Record<string, unknown> {
  const entries = Object.entries(body).map(([key, value]): [string, unknown] => {
    return [key, typeof value === 'string' && value.startsWith('$') ? lookUp(value) : value];
  });
  return Object.fromEntries(entries);
}

/** Like `resolveSample`, except that a clock is a number in a body. */
function resolveBodySample(text: string): unknown {
  return text.includes('clock') ? Number(resolveSample(text)) : resolveSample(text);
}

/** Returns the sample value that the document shows for a `$name` placeholder. */
function resolveSample(text: string): string {
  if (!text.startsWith('$')) return text;
  if (text.includes('clock')) return '42';
  if (text.includes('generation')) return '2026-01-31T12:00:00.000Z';
  return text.includes('jti') || text.includes('token')
    ? '0123456789abcdef'
    : '9b2d7f5e-3c1a-4e86-b0f4-6a8d5c2e7f10';
}
