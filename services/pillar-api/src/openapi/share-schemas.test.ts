import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pageSchema, schemaRef } from '@colonnade/contracts';
import { z } from 'zod';
import { type ApiDocument, findSchema } from './find-schema.ts';
import { toResponseSchema } from './schemas.ts';
import { shareSchemas } from './share-schemas.ts';

const zHost = z.strictObject({ id: z.string(), name: z.string() });

/** Adds a route next to one that returns a `Host`. */
function addRoute(responseSchema: z.ZodType, location = 'GET /host') {
  const route = (schema: z.ZodType) => ({
    get: { responses: { 200: { content: { 'application/json': { schema: toResponseSchema(schema) } } } } },
  });
  const inline = {
    paths: { '/new': route(responseSchema), '/host': route(zHost) },
    components: { schemas: {} },
  };
  const shared = shareSchemas(inline, { Host: location }) as ApiDocument;
  return { added: findSchema(shared, new Map(), 'GET /new'), host: shared.components.schemas.Host };
}

test('a new route gets the names of the records that it returns', () => {
  assert.deepEqual(addRoute(zHost).added, schemaRef('Host'));
  assert.deepEqual(addRoute(pageSchema(zHost)).added, schemaRef('HostPage'));
  assert.deepEqual(addRoute(z.object({ best: zHost })).added?.properties, { best: schemaRef('Host') });
});

test('an optional field of one response joins the record', () => {
  const withNote = zHost.extend({ note: z.string().optional() });
  assert.deepEqual(addRoute(withNote), { added: schemaRef('Host'), host: toResponseSchema(withNote) });
});

test('a response with another required field, or a field of another type, stays inline', () => {
  for (const other of [zHost.extend({ note: z.string() }), zHost.extend({ name: z.boolean() })])
    assert.deepEqual(addRoute(other), { added: toResponseSchema(other), host: toResponseSchema(zHost) });
});

test('a name whose place is gone is reported', () => {
  assert.throws(() => addRoute(zHost, 'GET /host > owner'), /no schema at "GET \/host > owner"/u);
});
