import { z } from 'zod';
import { int, zValue } from '../bus/codec.ts';
import { zCollectionId, zPillarName } from '../names.ts';
import { pageSchema, zPageQuery, zTime } from './common.ts';
import { defineOperation, UPSERT_PRECONDITION_HEADER_DOCS } from './operation.ts';

/** The pillar name and collection that a schema applies to. Without a collection, the schema belongs to `base`. */
export type SchemaTarget = { collectionId: string | undefined; name: string };

/** Returns `root:NAME` or `collection:ID:NAME`, which is unambiguous because collection IDs cannot contain colons. */
export function formatSchemaId({ collectionId, name }: SchemaTarget): string {
  return collectionId === undefined ? `root:${name}` : `collection:${collectionId}:${name}`;
}

/** Parses a schema ID. The name is empty if the ID is malformed. */
export function parseSchemaId(id: string): SchemaTarget {
  const [, collectionId, name = ''] = /^(?:root|collection:([^:]+)):(.+)$/su.exec(id) ?? [];
  return { collectionId, name };
}

const zSchemaId = z.string().refine((id) => {
  const { collectionId, name } = parseSchemaId(id);
  return zPillarName.safeParse(name).success && zCollectionId.optional().safeParse(collectionId).success;
}, 'must be root:NAME or collection:ID:NAME, where NAME is a pillar name');

/** A schema's requirements for the merged pillar. */
export const zSchemaRequirements = z.strictObject({
  required: z.boolean('must be true or false').optional(),
  schema: zValue.optional(),
});
export type SchemaRequirements = z.output<typeof zSchemaRequirements>;

const zSchemaView = z.strictObject({
  id: z.string(),
  /** Null for a schema in `base`. */
  collection_id: z.string().nullable(),
  name: z.string(),
  required: z.boolean(),
  schema: zValue,
  updated_by: z.string(),
  updated_at: zTime,
  clock: int(),
  etag: z.string(),
});

const params = z.strictObject({ id: zSchemaId });
const example = { params: { id: 'root:timezone' } };

export const SCHEMA_OPERATIONS = [
  defineOperation('PUT /schemas/:id', {
    summary: "Creates or replaces a pillar's schema. The ID is `root:NAME` or `collection:ID:NAME`",
    permission: 'pillar:write',
    scope: 'estate',
    team: 'own',
    reviewable: true,
    params,
    body: zSchemaRequirements,
    answer: zSchemaView,
    status: 201,
    otherStatus: 200,
    ifMatch: '/schemas/:id',
    conditions: UPSERT_PRECONDITION_HEADER_DOCS,
    fields: {
      required: 'Every minion in the scope must get the pillar. Default: `false`.',
      schema: 'The JSON Schema that the merged value must match. Default: `true`, which matches any value.',
    },
    example: { ...example, body: { schema: { type: 'string' } }, ifNoneMatch: true },
  }),
  defineOperation('GET /schemas', {
    summary: 'Lists pillar schemas',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    query: zPageQuery,
    answer: pageSchema(zSchemaView),
    example: {},
  }),
  defineOperation('GET /schemas/:id', {
    summary: 'Shows the schema of a pillar',
    permission: 'estate:read',
    scope: 'target',
    team: 'own',
    params,
    answer: zSchemaView,
    example: { ...example, after: ['PUT /schemas/:id'] },
  }),
  defineOperation('DELETE /schemas/:id', {
    summary: "Deletes a pillar's schema but keeps the pillar",
    permission: 'pillar:write',
    scope: 'estate',
    team: 'own',
    reviewable: true,
    params,
    ifMatch: '/schemas/:id',
    example,
  }),
] as const;
