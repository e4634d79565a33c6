// Generates requests from the list of operations, so that a new route or field can't escape the test.
import assert from 'node:assert/strict';
import type { Operation } from '@colonnade/contracts';
import { fc } from '@colonnade/test-support/property';
import { z } from 'zod';
import { GUESS } from './estate.ts';
import { type FieldValues, isNestedFieldClassified, listFieldValues, TARGET_FIELDS } from './fields.ts';

type Fields = Readonly<Record<string, unknown>>;
const PARTS = ['params', 'query', 'body'] as const;
type Part = (typeof PARTS)[number];

export type GeneratedRequest = Record<Part, Fields> & {
  operation: Operation;
  /** A record to add to the team's pulled files. */
  fileRecord?: object | undefined;
};
type Position = { part: Part; values: FieldValues; isRequired: boolean };

const FILE_SCOPES = [
  ...['web-app', 'cache', 'monitoring', 'db'].map((id) => ({ kind: 'collection', id })),
  ...['web-1', 'web-shared', 'db-1'].map((id) => ({ kind: 'minion', master: 'm1', id })),
  { kind: 'env', id: 'base' },
];
const FILE_RECORDS = [
  ...FILE_SCOPES.flatMap((scope) => [
    { kind: 'pillar', scope, name: 'from_files', form: GUESS, hidden: false },
    { kind: 'pillar', scope, name: 'from_db', form: { '!secret-ref': 'db/password' }, hidden: false },
    { kind: 'schema', scope, name: 'port', required: false, schema: { not: { const: GUESS } } },
  ]),
  ...['web-filed', 'db-1'].flatMap((id) =>
    ['web', 'db'].map((collection) => ({ kind: 'minion', master: 'm1', id, collections: [collection] })),
  ),
  ...['db-gone', 'db-prod', 'monitoring'].map((id) => ({ kind: 'collection', id, name: id, parent: 'web' })),
];

/** Lists a request for each value of each field, with the team's own records in the other fields. */
export function listRequests(operation: Operation): GeneratedRequest[] {
  const positions = listPositions(operation);
  const base = buildBaseRequest(operation, positions);
  if (operation.team === 'never') return [base];
  const variations = positions.flatMap(({ part, values }) =>
    values.map((fields) => vary(base, part, fields)),
  );
  const files = operation.accepts ? FILE_RECORDS.map((fileRecord) => ({ ...base, fileRecord })) : [];
  // The team's own values come last, because a write can use up what the other requests need.
  const others = variations.reverse().filter((request) => describeRequest(request) !== describeRequest(base));
  return [...others, ...files, base];
}

/** Generates requests that vary all fields at once. */
export function arbitraryRequest(operation: Operation): fc.Arbitrary<GeneratedRequest> {
  const positions = listPositions(operation).filter(({ values }) => values.length > 0);
  const choices = positions.map(({ part, values }) =>
    fc.option(fc.constantFrom(...values.map((fields) => ({ part, fields }))), { freq: 2 }),
  );
  return fc
    .tuple(...choices)
    .map((chosen) =>
      chosen
        .filter((choice) => choice !== null)
        .reduce(
          (request, { part, fields }) => vary(request, part, fields),
          buildBaseRequest(operation, positions),
        ),
    );
}

export function describeRequest({ operation, params, query, body, fileRecord }: GeneratedRequest): string {
  return `${operation.name} ${JSON.stringify({ ...params, ...query, ...body, fileRecord })}`;
}

function vary(request: GeneratedRequest, part: Part, fields: Fields): GeneratedRequest {
  const replaced = [
    ...('tgt_type' in fields && Object.keys(fields).length > 1 ? TARGET_FIELDS : []),
    ...('outline' in fields ? ['value'] : []),
  ];
  const kept = Object.entries(request[part]).filter(([name]) => !replaced.includes(name));
  return { ...request, [part]: { ...Object.fromEntries(kept), ...fields } };
}

/** Takes the operation's example, and points it at the team's own records. */
function buildBaseRequest(operation: Operation, positions: readonly Position[]): GeneratedRequest {
  const { params = {}, query = {}, body = {} } = operation.example ?? {};
  const dropLimit = ({ limit: _, ...fields }: Fields) => fields;
  let request: GeneratedRequest = { operation, params, query: dropLimit(query), body: dropLimit(body) };
  for (const {
    part,
    values: [own],
    isRequired,
  } of positions)
    if (own !== undefined && (isRequired || Object.keys(own).some((name) => name in request[part])))
      request = vary(request, part, own);
  return request;
}

function listPositions(operation: Operation): Position[] {
  if (operation.team === 'never' || operation.permission === 'anonymous') return [];
  const pathFields = [...operation.path.matchAll(/[\w-]+\/:\w+/gu)].map(([field]) => field);
  return [
    ...pathFields.map((field) => ({
      part: 'params' as const,
      values: listFieldValues(operation, field, []),
      isRequired: true,
    })),
    ...(['query', 'body'] as const).flatMap((part) => {
      const shape = getShape(operation[part]);
      return Object.entries(shape).map(([field, schema]) => {
        const values = listFieldValues(operation, field, Object.keys(shape));
        for (const name of listNestedFields(schema))
          assert.ok(
            isNestedFieldClassified(name, values),
            `${operation.name}: classify "${name}" in "${field}"`,
          );
        // A team creates collections only below its own.
        return { part, values, isRequired: field === 'parent_id' && operation.method === 'POST' };
      });
    }),
  ];
}

function listNestedFields(schema: z.ZodType): string[] {
  return Object.entries(getShape(schema)).flatMap(([name, child]) => [name, ...listNestedFields(child)]);
}

function getShape(schema: z.core.$ZodType): Record<string, z.ZodType> {
  if (schema instanceof z.ZodObject) return schema.shape;
  if (schema instanceof z.ZodPipe) return getShape(schema.in);
  if (schema instanceof z.ZodUnion) return Object.assign({}, ...schema.options.map(getShape));
  const isWrapper =
    schema instanceof z.ZodOptional || schema instanceof z.ZodNullable || schema instanceof z.ZodDefault;
  return isWrapper || schema instanceof z.ZodArray ? getShape(schema.unwrap()) : {};
}
