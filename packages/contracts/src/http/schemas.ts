import { z } from 'zod';
import { int, zValue } from '../codec.ts';
import { zCollectionId, zPillarName } from '../names.ts';
import { pageOf, zPageQuery, zTime } from './common.ts';
import { CREATE_OR_CHANGE, operation } from './operation.ts';

/** The pillar's name that a schema is for, and its collection. Without a collection, it stands in `base`. */
export type SchemaPlace = { collectionId: string | undefined; name: string };

/** `root:NAME` or `collection:ID:NAME`. The id of a collection has no colon. */
export function schemaIdOf({ collectionId, name }: SchemaPlace): string {
  return collectionId === undefined ? `root:${name}` : `collection:${collectionId}:${name}`;
}

/** The place that the id of a schema names. The name is empty if the id has another form. */
export function readSchemaId(id: string): SchemaPlace {
  const [, collectionId, name = ''] = /^(?:root|collection:([^:]+)):(.+)$/su.exec(id) ?? [];
  return { collectionId, name };
}

const zSchemaId = z.string().refine((id) => {
  const { collectionId, name } = readSchemaId(id);
  return zPillarName.safeParse(name).success && zCollectionId.optional().safeParse(collectionId).success;
}, 'must be root:NAME or collection:ID:NAME, with the name of a pillar');

/** What a schema demands of the merged pillar. */
export const zSchemaDemands = z.strictObject({
  required: z.boolean('must be true or false').optional(),
  schema: zValue.optional(),
});
export type SchemaDemands = z.output<typeof zSchemaDemands>;

const zSchemaView = z.strictObject({
  id: z.string(),
  /** Null: it stands in `base`. */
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
  operation('PUT /schemas/:id', {
    summary: 'Creates or replaces the schema of a pillar. The id is `root:NAME` or `collection:ID:NAME`',
    permission: 'pillar:write',
    scope: 'estate',
    reviewable: true,
    params,
    body: zSchemaDemands,
    answer: zSchemaView,
    status: 201,
    otherStatus: 200,
    ifMatch: '/schemas/:id',
    conditions: CREATE_OR_CHANGE,
    fields: {
      required: 'Every minion of the scope must get the pillar. Default: `false`.',
      schema: 'The JSON Schema that the merged value must fit. Default: `true`, which every value fits.',
    },
    example: { ...example, body: { schema: { type: 'string' } }, ifNoneMatch: true, after: ['PUT /review'] },
  }),
  operation('GET /schemas', {
    summary: 'Lists the schemas of pillars',
    permission: 'estate:read',
    scope: 'target',
    query: zPageQuery,
    answer: pageOf(zSchemaView),
    example: {},
  }),
  operation('GET /schemas/:id', {
    summary: 'Shows the schema of a pillar',
    permission: 'estate:read',
    scope: 'target',
    params,
    answer: zSchemaView,
    example: { ...example, after: ['PUT /schemas/:id'] },
  }),
  operation('DELETE /schemas/:id', {
    summary: 'Deletes the schema of a pillar. The pillar stays',
    permission: 'pillar:write',
    scope: 'estate',
    reviewable: true,
    params,
    ifMatch: '/schemas/:id',
    example,
  }),
] as const;
