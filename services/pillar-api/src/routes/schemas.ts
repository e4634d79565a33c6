import { parseSchemaId, toIsoTime } from '@colonnade/contracts';
import type { SchemaRecord } from '@colonnade/estate-store';
import { draftSchema, toSchemaRequirements } from '../estate/schema-form.ts';
import { buildEtag, checkPutPreconditions, toCreatePreconditionError } from '../http/etag.ts';
import { createRecordHandlers } from '../http/record-handlers.ts';
import { implement, type Route } from '../http/route.ts';
import { getSchemaPlace, requireSchemaOwner } from '../pipeline/checks/schema-access.ts';
import type { RouteDeps } from './deps.ts';

/**
 * Routes for the schemas that merged pillars must match. A scoped role can't change one, because a refusal
 * reveals information about values in other scopes.
 */
export function schemaRoutes({ estate, schemas }: RouteDeps): readonly Route[] {
  const records = createRecordHandlers(estate, {
    noun: 'schema',
    find: ({ id }: { id: string }) => estate.store.getSchema(id),
    view: toSchemaView,
    target: getSchemaPlace,
    namedPlace: ({ id }) => getSchemaPlace(parseSchemaId(id)),
    large: { getCursor: ({ id }) => id, getSizedValue: ({ document }) => document },
  });
  const remove = records.remove(async ({ id, tick: expect }) => ({
    door: 'schema',
    mutations: [{ kind: 'schema.delete', id, expect }],
  }));
  return [
    implement('PUT /schemas/:id', async ({ principal, actor, params: { id }, body, conditions }) => {
      await requireSchemaOwner(principal, parseSchemaId(id));
      const before = await estate.store.getSchema(id);
      checkPutPreconditions(
        'schema',
        conditions,
        before && toSchemaView(before, await estate.incarnation()).etag,
      );
      const record = draftSchema(parseSchemaId(id), body);
      await schemas.check(principal.rateKey, toSchemaRequirements(record).schema);
      const mutations = [{ kind: 'schema.put', expect: before?.tick ?? 'absent', record }] as const;
      const { clock, atMs } = await estate.submit({ door: 'schema', actor, mutations }).catch((error) => {
        throw toCreatePreconditionError(error, conditions);
      });
      const metadata = { updatedBy: principal.sub, updatedAtMs: atMs, tick: clock.tick };
      const view = toSchemaView({ ...record, ...metadata }, clock.incarnation);
      if (before !== undefined) return { status: 200, body: view };
      return { body: view, location: `/schemas/${encodeURIComponent(id)}` };
    }),
    implement(
      'GET /schemas',
      records.list((page) => estate.store.listSchemas(page)),
    ),
    implement('GET /schemas/:id', records.get),
    implement('DELETE /schemas/:id', async (input) => {
      await requireSchemaOwner(input.principal, parseSchemaId(input.params.id));
      return await remove(input);
    }),
  ];
}

function toSchemaView(record: SchemaRecord, incarnation: string) {
  const { id, collectionId, name, updatedBy, updatedAtMs, tick } = record;
  return {
    id,
    collection_id: collectionId ?? null,
    name,
    ...toSchemaRequirements(record),
    updated_by: updatedBy,
    updated_at: toIsoTime(updatedAtMs),
    clock: tick,
    etag: buildEtag(id, incarnation, tick),
  };
}
