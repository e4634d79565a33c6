import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import {
  type AnyEventType,
  BULK_MEDIA_TYPES,
  cloudEventType,
  decodeTree,
  ESTATE_EVENT_TYPES,
  EVENT_DATA_SCHEMAS,
  encodeTree,
  OPERATIONS,
  type Operation,
} from '@colonnade/contracts';
import type { ApiClientResponse } from '@colonnade/embedded';
import { createSchemaChecker } from '@colonnade/test-support/api-documents';
import { sendPlain, toPlainBody } from '@colonnade/test-support/pillar-api/harness';
import type { TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { stringifyCanonical, type Value } from '@colonnade/value';
import { z } from 'zod';
import { buildInlineOpenApi, buildOpenApi } from '../src/openapi/build.ts';
import { allRoutes } from '../src/routes/index.generated.ts';
import { type ExampleRunner, startExampleRunner } from './example-runner.ts';
import { type ExampleStep, listExampleSteps } from './examples.ts';

test('the committed document matches the code, and every operation has exactly one route', async () => {
  const file = new URL('../openapi.generated.json', import.meta.url);
  const currentDocument = `${JSON.stringify(buildOpenApi(), undefined, 2)}\n`;
  assert.equal(await readFile(file, 'utf8'), currentDocument, 'run: node scripts/write-openapi.ts');
  const routes = allRoutes({} as never).map(({ operation }) => operation.name);
  assert.deepEqual(routes.toSorted(), OPERATIONS.map(({ name }) => name).toSorted());
});

type OpenApiOperation = {
  requestBody?: unknown;
  parameters?: { name: string; required: boolean }[];
  responses: Record<
    string,
    { content?: Record<string, unknown>; links?: Record<string, { parameters: object }> }
  >;
};
const INLINE = buildInlineOpenApi();
const PATHS = INLINE.paths as Record<string, Record<string, OpenApiOperation>>;
/** `Rule` and `CloudEvent` are for requests. In a response, a rule can also be an `UnknownRule`. */
const RESPONSE_SCHEMAS = Object.entries((INLINE.components as { schemas: object }).schemas).filter(
  ([name]) => !['Rule', 'CloudEvent'].includes(name),
);
const assertMatchesSchema = createSchemaChecker(buildOpenApi());

/** Checks an example's response against the named schemas that clients get. */
function assertDocumented({ operation }: ExampleStep, actualResponse: ApiClientResponse): void {
  const path = operation.path.replace(/:(\w+)/gu, '{$1}');
  const method = operation.method.toLowerCase();
  if (PATHS[path]?.[method]?.responses[actualResponse.status]?.content?.['application/json'] === undefined)
    return;
  const response = ['paths', path, method, 'responses', String(actualResponse.status)];
  assertMatchesSchema([...response, 'content', 'application/json', 'schema'], toPlainBody(actualResponse));
}

function requiresIfMatch({ operation }: ExampleStep): boolean {
  const documented = PATHS[operation.path.replace(/:(\w+)/gu, '{$1}')]?.[operation.method.toLowerCase()];
  return documented?.parameters?.some(({ name, required }) => name === 'If-Match' && required) === true;
}

test('response schemas are open to new fields and values, and request bodies are not', () => {
  const operations = Object.values(PATHS).flatMap((methods) => Object.values(methods));
  const responses = JSON.stringify([operations.map((operation) => operation.responses), RESPONSE_SCHEMAS]);
  assert.doesNotMatch(responses, /"additionalProperties":false/u);
  assert.doesNotMatch(responses, /"enum":\["[^\]]*\](?!\},\{"type":"string"\})/u);
  assert.match(JSON.stringify(PATHS['/pillars']?.post?.requestBody), /"additionalProperties":false/u);
});

test('a response may have a new kind wherever it has one of several', () => {
  const closed: string[] = [];
  type SchemaNode = {
    const?: unknown;
    type?: string;
    anyOf?: SchemaNode[];
    properties?: Record<string, SchemaNode>;
  };
  const visit = (node: SchemaNode, path: string): void => {
    const last = node.anyOf?.findLast(({ type }) => type !== 'null');
    for (const [key, field] of Object.entries(node.properties ?? {}))
      if (typeof field.const === 'string' && !/\/(?:any|one)Of\/\d+$/u.test(path))
        closed.push(`${path} ${key}`);
    if ([last, ...Object.values(last?.properties ?? {})].some((child) => typeof child?.const === 'string'))
      closed.push(path);
    for (const [key, member] of Object.entries(node))
      if (typeof member === 'object' && member !== null) visit(member as SchemaNode, `${path}/${key}`);
  };
  for (const [path, methods] of Object.entries(PATHS))
    for (const { responses } of Object.values(methods)) visit(responses, path);
  visit(RESPONSE_SCHEMAS as SchemaNode, 'components');
  assert.deepEqual(closed, []);
});

test('a new pillar links to its update operation, which requires If-Match', () => {
  assert.deepEqual(PATHS['/pillars']?.post?.responses[201]?.links?.putPillarsPid?.parameters, {
    'path.pid': '$response.body#/pid',
    'header.If-Match': '$response.header.ETag',
  });
  const required = listExampleSteps()
    .filter(requiresIfMatch)
    .map(({ operation }) => operation.name);
  assert.ok(required.includes('PUT /pillars/:pid'));
  assert.ok(!required.includes('POST /pillars/:pid/restore'), 'a deleted pillar has no ETag');
});

test('writes to one pillar describe Prefer: outcome and the field that it adds', () => {
  const hasPreferHeader = (operation?: OpenApiOperation) =>
    operation?.parameters?.some(({ name }) => name === 'Prefer') === true;
  const { get, put, delete: remove } = PATHS['/pillars/{pid}'] ?? {};
  assert.deepEqual([get, put, remove].map(hasPreferHeader), [false, true, true]);
  assert.ok(!hasPreferHeader(PATHS['/pillars/{pid}/purge']?.post));
  for (const operation of [put, remove])
    assert.match(JSON.stringify(operation?.responses[200]), /WriteOutcome/u);
});

test('If-Match takes the ETag of a readable record whose path is a prefix of the operation’s', () => {
  const operations: readonly Operation[] = OPERATIONS;
  const conditionalOperations = operations.filter(({ ifMatch }) => ifMatch !== undefined);
  assert.ok(conditionalOperations.length > 20);
  for (const { name, path: route, ifMatch } of conditionalOperations) {
    assert.ok(`${route}/`.startsWith(`${ifMatch}/`), name);
    const record = operations.find((operation) => operation.name === `GET ${ifMatch}`)?.answer;
    assert.ok(record instanceof z.ZodObject && 'etag' in record.shape, name);
  }
});

test('each /changes event has a schema', () => {
  type Item = { properties: { event: { const: string }; data: { contentSchema: { required?: string[] } } } };
  const stream = PATHS['/changes']?.get?.responses[200]?.content?.['text/event-stream'];
  const { oneOf } = (stream as { 'x-oai-itemSchema': { oneOf: Item[] } })['x-oai-itemSchema'];
  const fields = oneOf.map(({ properties: { event, data } }) => [event.const, data.contentSchema.required]);
  assert.deepEqual(Object.fromEntries(fields), {
    ready: undefined,
    changed: ['clock', 'changed'],
    clock: ['clock'],
    reset: ['clock'],
    end: ['code'],
  });
});

describe('the served document', () => {
  let stack: TestStack;
  const resources = new AsyncDisposableStack();
  let examples: ExampleRunner;

  before(async () => {
    examples = resources.use(await startExampleRunner());
    ({ stack } = examples);
  });
  after(() => resources.disposeAsync());

  for (const step of listExampleSteps()) {
    const { operation, example } = step;
    test(`${operation.name}: ${operation.summary}`, async () => {
      if (example.refused === undefined && requiresIfMatch(step)) {
        const advice =
          'the document says that If-Match is required; if it is not, give the operation `conditions`';
        assert.equal((await examples.send(step, { withoutIfMatch: true })).status, 428, advice);
      }
      const response = await examples.send(step);
      await examples.finish(step, response);
      assertDocumented(step, response);
    });
  }

  test('the events of all these requests fit their schemas, and have no other fields', async () => {
    const { api } = stack;
    await sendPlain(api, 'POST', '/inventories', { master: 7 });
    const records = [
      { kind: 'collection', id: 'above', name: 'Above' },
      { kind: 'collection', id: 'below', name: 'Below' },
      { kind: 'pillar', tgt_type: 'root', name: 'imported', value: 1 },
    ];
    const body = new Blob(records.map((record) => `${JSON.stringify(record)}\n`)).stream();
    await api.stream('POST', '/import?format=json', {
      body,
      headers: { 'content-type': BULK_MEDIA_TYPES.json },
    });
    await api.call('PATCH', '/collections/below', { parent_id: 'above' }, { 'if-match': '*' });
    await api.call('DELETE', '/collections/below', undefined, { 'if-match': '*' });
    await api.call(
      'PUT',
      '/masters/salt-north/minions/new.example',
      { collections: [] },
      { 'if-none-match': '*' },
    );
    await api.call(
      'PUT',
      '/masters/salt-north/minions/new.example',
      { collections: ['above'] },
      { 'if-match': '*' },
    );

    const approver = toPlainBody(await sendPlain(api, 'POST', '/tokens', { sub: 'lead', roles: ['viewer'] }));
    const protection = { collection: 'above', approvers: ['lead'] };
    await sendPlain(api, 'PUT', '/protections/prod', protection, { 'if-none-match': '*' });
    const writeWithMode = async (mode: string, name: string) => {
      const pillar = { tgt_type: 'root', name, value: 1 };
      return toPlainBody(
        await sendPlain(api, 'POST', `/pillars?${mode}=true`, pillar, { 'colonnade-reason': 'Why' }),
      );
    };
    await writeWithMode('emergency', 'first');
    await api.call('POST', `/proposals/${(await writeWithMode('propose', 'second')).id}/close`);
    const proposal = `/proposals/${(await writeWithMode('propose', 'third')).id}`;
    const { digest } = toPlainBody(await api.call('GET', `${proposal}/effects`));
    await sendPlain(
      api,
      'POST',
      `${proposal}/approve`,
      { digest },
      { authorization: `Bearer ${approver.token}` },
    );
    await api.call('POST', `${proposal}/apply`);

    const fetchEventData = async (type: AnyEventType) => {
      const { value } = await api.call('GET', `/events?match=${type}`);
      return (value as { items: { event: { data: Value } }[] }).items.map(({ event }) => event.data);
    };
    for (const type of [...ESTATE_EVENT_TYPES, 'key.rotated', 'generation.finished'] as const) {
      await waitFor(`an event ${cloudEventType(type)}`, async () => (await fetchEventData(type)).length > 0);
      const schema: z.ZodType = EVENT_DATA_SCHEMAS[type];
      // Decoding drops unknown fields and fills in missing facts, so only data that fits exactly comes back the same.
      for (const data of await fetchEventData(type))
        assert.equal(
          stringifyCanonical(encodeTree(schema, decodeTree(schema, data))),
          stringifyCanonical(data),
          type,
        );
    }
  });

  test('the error for a wrong method or path suggests the right one', async () => {
    assert.equal((await stack.api.send('PATCH', '/pillars/list')).headers.get('allow'), 'POST');
    await assert.rejects(stack.api.call('GET', '/masters/'), /404 .* to get the list, use GET \/masters$/u);
    await assert.rejects(stack.api.call('GET', '/nothing'), /404 .*\/docs/u);
  });

  test('the document and its page are public and self-hosted, and nothing else is exposed', async () => {
    const get = (url: string) => fetch(new URL(url, stack.stack.api.url));
    const document = await get('/openapi.json');
    assert.deepEqual(await document.json(), JSON.parse(JSON.stringify(buildOpenApi())));
    for (const [url, type] of [
      ['/docs', /^text\/html/u],
      ['/docs/page.js', /^text\/javascript/u],
      ['/docs/page.css', /^text\/css/u],
    ] as const) {
      const response = await get(url);
      assert.equal(response.status, 200);
      assert.match(response.headers.get('content-type') ?? '', type);
      const csp = response.headers.get('content-security-policy') ?? '';
      assert.match(csp, /default-src 'none'; script-src 'self';/u);
      assert.ok(!csp.includes('unsafe'));
      const text = await response.text();
      assert.ok(!/https?:\/\/|innerHTML|<script>|style=/u.test(text), url);
    }
    for (const url of ['/docs/', '/docs/../whoami', '/docs/page.ts']) {
      assert.equal((await get(url)).status, 401, url);
    }
  });
});
