import {
  fieldText,
  OPERATIONS,
  type Operation,
  PROBLEM_MEDIA_TYPE,
  requiresIfMatch,
  zProblem,
  zProposalView,
} from '@colonnade/contracts';
import { z } from 'zod';
import { linksOf, operationIdOf } from './links.ts';

type Json = Record<string, unknown>;

/**
 * OpenAPI 3.1 of all operations. It is built from the schemas that check requests and answers, so it cannot differ from
 * them.
 */
export function buildOpenApi(): Json {
  const paths: Record<string, Json> = {};
  for (const operation of OPERATIONS as readonly Operation[]) {
    const path = operation.path.replace(/:(\w+)/gu, '{$1}');
    paths[path] = { ...paths[path], [operation.method.toLowerCase()]: describe(operation) };
  }
  return {
    openapi: '3.1.1',
    info: {
      title: 'Colonnade',
      version: '1',
      summary: 'Pillar data of a Salt estate, with encrypted secrets',
      license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
      description:
        'Bodies are JSON in UTF-8; integers stay integers and floats stay floats (`1` is not `1.0`). Changes need If-Match with the ETag that was read. ' +
        'Errors are application/problem+json (RFC 9457) with a stable `code`. Ids hold no `:`, `;`, `,` and no control characters. ' +
        'Later releases add fields and enumeration values to responses, at any depth, and clients must tolerate them. Requests with unknown fields are refused.',
    },
    security: [{ bearer: [] }],
    paths,
    components: {
      schemas: { Problem: responseSchemaOf(zProblem), Proposal: responseSchemaOf(zProposalView) },
      headers: HEADERS,
      securitySchemes: {
        bearer: {
          type: 'http',
          scheme: 'bearer',
          description:
            'An API token (`col_<id>_<secret>`), or a JWT of the configured OpenID Connect issuer.',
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
  'Audit-ID': { description: 'Names the audit record of this request.', schema: { type: 'string' } },
  'RateLimit-Remaining': {
    description: 'Requests that may follow at once.',
    schema: { type: 'integer' },
  },
  'Retry-After': { description: 'Seconds to wait.', schema: { type: 'integer' } },
};

const PROPOSED = {
  description: 'Nothing was written: a proposal waits',
  headers: headerRefs('Audit-ID', 'RateLimit-Remaining'),
  content: { 'application/json': { schema: { $ref: '#/components/schemas/Proposal' } } },
};

function describe(operation: Operation): Json {
  const { name, path, summary, status, otherStatus, accepts } = operation;
  const parameters = parametersOf(operation);
  return {
    operationId: operationIdOf(operation),
    tags: [path.split('/')[1] ?? name],
    summary,
    description: describeRights(operation),
    ...(operation.permission === 'anonymous' && { security: [] }),
    ...(parameters.length === 0 ? {} : { parameters }),
    ...(accepts === undefined ? requestBodyOf(operation) : streamOf(accepts)),
    responses: {
      [String(status)]: answerOf(operation, status === 201 ? 'Created' : 'Done'),
      ...(otherStatus === undefined ? {} : { [String(otherStatus)]: answerOf(operation, 'Done') }),
      ...(operation.reviewable && { 202: PROPOSED }),
      default: {
        description: 'A problem',
        headers: headerRefs('Audit-ID', 'Retry-After'),
        content: { [PROBLEM_MEDIA_TYPE]: { schema: { $ref: '#/components/schemas/Problem' } } },
      },
    },
  };
}

const SCOPES = {
  target: ' for what it touches',
  estate: ' for the whole estate',
  none: '',
} as const;

function describeRights({ permission, scope, floor, idempotency }: Operation): string {
  const record = floor ? ' Always recorded.' : '';
  const key = idempotency === 'kept' ? ' Accepts an Idempotency-Key.' : '';
  if (permission === 'anonymous') return `Needs no token.${record}`;
  return `Needs the permission \`${permission}\`${SCOPES[scope]}.${record}${key}`;
}

function parametersOf(operation: Operation): Json[] {
  const { path, query, idempotency, answers, example = {} } = operation;
  const sampleOf = (text: string | undefined) => (text === undefined ? {} : { example: shownSample(text) });
  const inPath = [...path.matchAll(/:(\w+)/gu)].map(([, name = '']) => ({
    name,
    in: 'path',
    required: true,
    schema: { type: 'string', minLength: 1 },
    ...sampleOf(example.params?.[name]),
  }));
  const { properties = {}, required } = schemaOf(query) as {
    properties?: Record<string, Json>;
    required?: string[];
  };
  const inQuery = Object.entries(properties).map(([name, schema]) => ({
    name,
    in: 'query',
    required: required?.includes(name) === true,
    schema,
    description: fieldText(operation, name),
    ...sampleOf(example.query?.[name]),
  }));
  const headers = [
    conditionsOf(operation),
    operation.method !== 'GET' && operation.floor
      ? header(
          'Colonnade-Reason',
          'Why you make this request, percent-encoded. History and audit log keep it.',
        )
      : [],
    idempotency === 'kept'
      ? header(
          'Idempotency-Key',
          'A unique text. A repeated request with this key gets the first answer, and changes nothing.',
        )
      : [],
    answers?.includes('text/event-stream')
      ? header('Last-Event-ID', 'Resume after the event with this id.')
      : [],
  ];
  return [...inPath, ...inQuery, ...headers.flat()];
}

function conditionsOf(operation: Operation): Json[] {
  if (!requiresIfMatch(operation))
    return Object.entries(operation.conditions ?? {}).map(([name, when]) => header(name, when));
  return [{ ...header('If-Match', 'The ETag that was read, or `*`.'), required: true }];
}

function header(name: string, description: string): Json {
  return { name, in: 'header', required: false, description, schema: { type: 'string' } };
}

function requestBodyOf(operation: Operation): Json {
  const { body, example } = operation;
  const schema = withTexts(operation, schemaOf(body));
  if (isNothing(schema)) return {};
  const required = !body.safeParse(undefined).success;
  const shown = example?.body === undefined ? undefined : fillBody(example.body, shownInBody);
  const sample = shown === undefined ? {} : { example: shown };
  return { requestBody: { required, content: { 'application/json': { schema, ...sample } } } };
}

/** A schema whose fields say what they mean. */
function withTexts(operation: Operation, schema: Json): Json {
  const properties = Object.entries((schema.properties ?? {}) as Record<string, Json>);
  if (properties.length === 0) return schema;
  const described = properties.map(([field, one]) => [
    field,
    { ...one, description: fieldText(operation, field) },
  ]);
  return { ...schema, properties: Object.fromEntries(described) };
}

/** A body that is read as it arrives: text, whose records docs/pillars/import-export.md describes. */
function streamOf(mediaTypes: readonly string[]): Json {
  return { requestBody: { required: true, content: textOf(mediaTypes) } };
}

function textOf(mediaTypes: readonly string[]): Json {
  return Object.fromEntries(mediaTypes.map((mediaType) => [mediaType, { schema: { type: 'string' } }]));
}

/** OpenAPI 3.1 has no word for the items of a stream. This extension is `itemSchema` of 3.2. */
function eventStreamOf(events: NonNullable<Operation['events']>): Json {
  const oneOf = Object.entries(events).map(([name, data]) => ({
    type: 'object',
    required: ['event', 'data'],
    properties: {
      event: { const: name },
      id: { type: 'string' },
      data: { type: 'string', contentMediaType: 'application/json', contentSchema: responseSchemaOf(data) },
    },
  }));
  return { 'text/event-stream': { 'x-oai-itemSchema': { oneOf } } };
}

function answerOf(operation: Operation, description: string): Json {
  const { answer, answers, events } = operation;
  const schema = responseSchemaOf(answer);
  const headers = headerRefs('ETag', 'Audit-ID', 'RateLimit-Remaining');
  if (events !== undefined) return { description, headers, content: eventStreamOf(events) };
  if (answers !== undefined) return { description, headers, content: textOf(answers) };
  if (isNothing(schema)) return { description, headers };
  const links = linksOf(operation);
  return {
    description,
    headers,
    content: { 'application/json': { schema } },
    ...(Object.keys(links).length === 0 ? {} : { links }),
  };
}

function headerRefs(...names: readonly (keyof typeof HEADERS)[]): Json {
  return Object.fromEntries(names.map((name) => [name, { $ref: `#/components/headers/${name}` }]));
}

function isNothing(schema: Json): boolean {
  return schema.type === 'object' && Object.keys((schema.properties ?? {}) as object).length === 0;
}

/** The wire form of a schema: `int()` is a JSON integer with its bounds, a value is anything. */
function schemaOf(schema: z.ZodType, adjust?: (part: Json) => void): Json {
  const { $schema: _, ...rest } = z.toJSONSchema(schema, {
    target: 'draft-2020-12',
    io: 'input',
    unrepresentable: 'any',
    override: ({ zodSchema, jsonSchema }) => {
      adjust?.(jsonSchema);
      if (zodSchema._zod.def.type !== 'bigint') return;
      const { minimum, maximum } = zodSchema._zod.bag as { minimum?: bigint; maximum?: bigint };
      jsonSchema.type = 'integer';
      if (minimum !== undefined) jsonSchema.minimum = Number(minimum);
      if (maximum !== undefined) jsonSchema.maximum = Number(maximum);
    },
  });
  return rest as Json;
}

/** As `schemaOf`, but open, so that a client generated from it accepts the fields and values of later releases. */
function responseSchemaOf(schema: z.ZodType): Json {
  return schemaOf(schema, (part) => {
    if (part.additionalProperties === false) delete part.additionalProperties;
    // Open alternatives can overlap, which `oneOf` forbids.
    if (part.oneOf !== undefined) part.anyOf = part.oneOf;
    delete part.oneOf;
    if (part.enum === undefined || part.type !== 'string') return;
    part.anyOf = [{ type: 'string', enum: part.enum }, { type: 'string' }];
    delete part.enum;
    delete part.type;
  });
}

/** A body with what `$name` stands for; `shown` of the document, or what was kept. */
export function fillBody(
  body: Readonly<Record<string, unknown>>,
  lookUp: (text: string) => unknown,
): Record<string, unknown> {
  const entries = Object.entries(body).map(([key, value]): [string, unknown] => {
    return [key, typeof value === 'string' && value.startsWith('$') ? lookUp(value) : value];
  });
  return Object.fromEntries(entries);
}

/** What `$name` is shown as in a body: a clock is a number. */
function shownInBody(text: string): unknown {
  return text.includes('clock') ? Number(shownSample(text)) : shownSample(text);
}

/** What `$name` is shown as in the document. */
function shownSample(text: string): string {
  if (!text.startsWith('$')) return text;
  if (text.includes('clock')) return '42';
  if (text.includes('generation')) return '2026-01-31T12:00:00.000Z';
  return text.includes('jti') || text.includes('token')
    ? '0123456789abcdef'
    : '9b2d7f5e-3c1a-4e86-b0f4-6a8d5c2e7f10';
}
