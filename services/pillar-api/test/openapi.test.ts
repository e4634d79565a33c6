import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import {
  type AnyEventType,
  BULK_MEDIA_TYPES,
  cloudEventType,
  decodeTree,
  EVENT_DATA,
  EVENT_TYPES,
  encodeTree,
  OPERATIONS,
  type Operation,
} from '@colonnade/contracts';
import type { ApiAnswer } from '@colonnade/embedded';
import { canonicalText, fromPlain, type Value } from '@colonnade/value';
import { z } from 'zod';
import { stackForTests, type TestStack } from '../../../test/support/stack.ts';
import { tempDir } from '../../../test/support/temp.ts';
import { waitFor } from '../../../test/support/wait-for.ts';
import { buildOpenApi, fillBody } from '../src/openapi/build.ts';
import { allRoutes } from '../src/resources/index.generated.ts';
import { exampleSteps, type Step } from './examples.ts';
import { startOidcIssuer } from './oidc-issuer.ts';
import { etagOfAnswer, plain, sendPlain } from './support.ts';

test('the document in the repository is that of the code, and every operation has its one route', async () => {
  const file = new URL('../openapi.generated.json', import.meta.url);
  const now = `${JSON.stringify(buildOpenApi(), undefined, 2)}\n`;
  assert.equal(await readFile(file, 'utf8'), now, 'run: node scripts/write-openapi.ts');
  const routes = allRoutes({} as never).map(({ operation }) => operation.name);
  assert.deepEqual(routes.toSorted(), OPERATIONS.map(({ name }) => name).toSorted());
});

type Described = {
  parameters?: { name: string; required: boolean }[];
  responses: Record<
    string,
    { content?: Record<string, unknown>; links?: Record<string, { parameters: object }> }
  >;
};
const PATHS = buildOpenApi().paths as Record<string, Record<string, Described>>;

function requiresIfMatch({ operation }: Step): boolean {
  const found = PATHS[operation.path.replace(/:(\w+)/gu, '{$1}')]?.[operation.method.toLowerCase()];
  return found?.parameters?.some(({ name, required }) => name === 'If-Match' && required) === true;
}

test('a new pillar links to its change, which requires If-Match', () => {
  assert.deepEqual(PATHS['/pillars']?.post?.responses[201]?.links?.putPillarsPid?.parameters, {
    'path.pid': '$response.body#/pid',
    'header.If-Match': '$response.header.ETag',
  });
  const required = exampleSteps()
    .filter(requiresIfMatch)
    .map(({ operation }) => operation.name);
  assert.ok(required.includes('PUT /pillars/:pid'));
  assert.ok(!required.includes('POST /pillars/:pid/restore'), 'a deleted pillar has no ETag');
});

test('If-Match takes the ETag of a record that can be read, at the beginning of the operation’s path', () => {
  const all: readonly Operation[] = OPERATIONS;
  const tagged = all.filter(({ ifMatch }) => ifMatch !== undefined);
  assert.ok(tagged.length > 20);
  for (const { name, path: route, ifMatch } of tagged) {
    assert.ok(`${route}/`.startsWith(`${ifMatch}/`), name);
    const record = all.find((one) => one.name === `GET ${ifMatch}`)?.answer;
    assert.ok(record instanceof z.ZodObject && 'etag' in record.shape, name);
  }
});

test('each event of /changes has a shape', () => {
  type Item = { properties: { event: { const: string }; data: { contentSchema: { required?: string[] } } } };
  const stream = PATHS['/changes']?.get?.responses[200]?.content?.['text/event-stream'];
  const { oneOf } = (stream as { 'x-oai-itemSchema': { oneOf: Item[] } })['x-oai-itemSchema'];
  const fields = oneOf.map(({ properties: { event, data } }) => [event.const, data.contentSchema.required]);
  assert.deepEqual(Object.fromEntries(fields), {
    ready: undefined,
    changed: ['clock', 'changed'],
    reset: ['clock'],
    end: ['code'],
  });
});

describe('the document, served', () => {
  let stack: TestStack;
  const owned = new AsyncDisposableStack();
  /** What earlier examples kept. */
  const kept = new Map<string, unknown>();

  before(async () => {
    const dir = owned.use(await tempDir('openapi'));
    const issuer = owned.use(await startOidcIssuer('colonnade'));
    const roles = path.join(dir.path, 'roles.json');
    await writeFile(roles, '[{"group":"g","role":"viewer"}]');
    const env = { OIDC_ISSUER: issuer.url, OIDC_AUDIENCE: 'colonnade', OIDC_ROLES_FILE: roles };
    // With all its neighbours: some examples ask a merger or the hook-runner.
    stack = owned.use(await stackForTests({ env, exchangePort: 0 }));
  });
  after(() => owned.disposeAsync());

  const fill = (text: string) => text.replace(/\$(\w+)/gu, (_, name: string) => String(kept.get(name) ?? ''));
  const urlOf = ({ operation: { path: route }, example: { params = {}, query } }: Step) => {
    const url = route.replace(/:(\w+)/gu, (_, name: string) => encodeURIComponent(fill(params[name] ?? '')));
    if (query === undefined) return url;
    const filled = Object.entries(query).map(([name, text]): [string, string] => [name, fill(text)]);
    return `${url}?${new URLSearchParams(filled)}`;
  };

  const ask = async (step: Step, headers: Record<string, string>): Promise<ApiAnswer> => {
    const { method } = step.operation;
    const { text, body } = step.example;
    if (text !== undefined) {
      const { api, secrets } = stack.stack;
      const response = await fetch(new URL(urlOf(step), api.url), {
        method,
        body: text.body,
        headers: { authorization: `Bearer ${secrets.adminToken}`, ...headers, 'content-type': text.type },
      });
      return { status: response.status, headers: response.headers, value: fromPlain(await response.json()) };
    }
    const filled = body && fillBody(body, (name) => kept.get(name.slice(1)));
    return sendPlain(stack.api, method, urlOf(step), filled, headers);
  };

  for (const step of exampleSteps()) {
    const { operation, example } = step;
    const { name: route, status } = operation;
    test(`${route}: ${operation.summary}`, async () => {
      const { refused, ifNoneMatch, keep = {} } = example;
      const ifMatch = ifNoneMatch ? undefined : operation.ifMatch;
      const headers: Record<string, string> = ifNoneMatch === true ? { 'if-none-match': '*' } : {};
      if (ifMatch !== undefined) {
        const record = urlOf({
          operation: { ...operation, path: ifMatch },
          example: { params: example.params },
        });
        headers['if-match'] = etagOfAnswer(await stack.api.send('GET', record));
      }
      if (example.bearer !== undefined) headers.authorization = `Bearer ${fill(example.bearer)}`;
      if (ifMatch !== undefined && refused === undefined && requiresIfMatch(step)) {
        const { 'if-match': _, ...without } = headers;
        const how =
          'the document says that If-Match is required; if it is not, give the operation `conditions`';
        assert.equal((await ask(step, without)).status, 428, how);
      }
      const shows = (one: ApiAnswer, field: string) =>
        field.split('.').reduce<unknown>((at, step) => (at as Record<string, unknown>)?.[step], plain(one));
      let answer = await ask(step, headers);
      if (example.later === true) {
        await waitFor(route, async () => {
          answer = await ask(step, headers);
          return answer.status === status && Object.values(keep).every((field) => shows(answer, field));
        });
      }
      assert.equal(answer.status, refused ?? status, JSON.stringify(plain(answer)));
      for (const [name, field] of Object.entries(keep)) {
        const found = shows(answer, field);
        assert.ok(['string', 'number'].includes(typeof found), `${field} of ${route}`);
        kept.set(name, found);
      }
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

    const dataOf = async (type: AnyEventType) => {
      const { value } = await api.call('GET', `/events?match=${type}`);
      return (value as { items: { event: { data: Value } }[] }).items.map(({ event }) => event.data);
    };
    for (const type of [...EVENT_TYPES, 'key.rotated', 'generation.finished'] as const) {
      await waitFor(`an event ${cloudEventType(type)}`, async () => (await dataOf(type)).length > 0);
      const schema: z.ZodType = EVENT_DATA[type];
      // Decoding drops unknown fields and fills in missing facts, so only data that fits exactly comes back the same.
      for (const data of await dataOf(type))
        assert.equal(canonicalText(encodeTree(schema, decodeTree(schema, data))), canonicalText(data), type);
    }
  });

  test('a wrong method or path is answered with the right one', async () => {
    assert.equal((await stack.api.send('PATCH', '/pillars/list')).headers.get('allow'), 'POST');
    await assert.rejects(stack.api.call('GET', '/masters/'), /404 .* the list is GET \/masters$/u);
    await assert.rejects(stack.api.call('GET', '/nothing'), /404 .*\/docs/u);
  });

  test('the document and its page are open to all, from here only, and nothing else is', async () => {
    const get = (url: string) => fetch(new URL(url, stack.stack.api.url));
    const document = await get('/openapi.json');
    assert.deepEqual(await document.json(), JSON.parse(JSON.stringify(buildOpenApi())));
    for (const [url, type] of [
      ['/docs', /^text\/html/u],
      ['/docs/page.js', /^text\/javascript/u],
      ['/docs/page.css', /^text\/css/u],
    ] as const) {
      const answer = await get(url);
      assert.equal(answer.status, 200);
      assert.match(answer.headers.get('content-type') ?? '', type);
      const csp = answer.headers.get('content-security-policy') ?? '';
      assert.match(csp, /default-src 'none'; script-src 'self';/u);
      assert.ok(!csp.includes('unsafe'));
      const text = await answer.text();
      assert.ok(!/https?:\/\/|innerHTML|<script>|style=/u.test(text), url);
    }
    for (const url of ['/docs/', '/docs/../whoami', '/docs/page.ts']) {
      assert.equal((await get(url)).status, 401, url);
    }
  });
});
