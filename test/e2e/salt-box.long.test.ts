import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import type { BridgeClient } from '@colonnade/embedded';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { fromPlain, toPlain } from '@colonnade/value';

const resolveRepoFile = (path: string) => new URL(`../../${path}`, import.meta.url);
const readRepoFile = (path: string) => readFileSync(resolveRepoFile(path), 'utf8');
const SECRET = 'correct horse battery staple';

describe('docs/salt/salt-box.md', () => {
  const page = readRepoFile('docs/salt/salt-box.md').replaceAll(/^ *```.*?^ *```$/gmsu, '');
  /** Returns the code spans that match `pattern`. */
  const findCodeSpans = (pattern: RegExp) =>
    [...page.matchAll(/`([^`]+)`/gu)].flatMap(([, text = '']) => pattern.exec(text) ?? []);

  test('names only routes and commands that exist', () => {
    const { paths } = JSON.parse(readRepoFile('services/pillar-api/openapi.generated.json')) as {
      paths: Record<string, Record<string, unknown>>;
    };
    const routes = new Set(
      Object.entries(paths).flatMap(([path, methods]) =>
        Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`),
      ),
    );
    const documentedRoutes = findCodeSpans(/^(?:GET|POST|PUT|PATCH|DELETE) \/\S*$/u).map((text) =>
      text.replaceAll(/:(\w+)/gu, '{$1}'),
    );
    assert.ok(documentedRoutes.length > 12);
    assert.deepEqual(
      documentedRoutes.filter((route) => !routes.has(route)),
      [],
    );
    const commands = readRepoFile('docs/reference/cli.md');
    const unknown = findCodeSpans(/^colonnade .*$/u).filter(
      (text) => !new RegExp(`\\| \`${text}[\` ]`, 'u').test(commands),
    );
    assert.deepEqual(unknown, []);
  });
});

describe('requests from a Salt.Box client', () => {
  let stack: TestStack;
  let bridge: BridgeClient;
  const sub = 'bootstrap-admin';

  const send = async (method: string, url: string, body?: unknown, headers?: Record<string, string>) => {
    const response = await stack.api.send(
      method,
      url,
      body === undefined ? undefined : fromPlain(body),
      headers,
    );
    return { status: response.status, body: toPlain(response.value ?? null) as Record<string, unknown> };
  };
  const create = async (body: object) => {
    const response = await send('POST', '/pillars', {
      is_secret: false,
      created_by: sub,
      pillarenv: 'anything',
      ...body,
    });
    assert.equal(response.status, 201, JSON.stringify(response.body));
    return response.body;
  };
  const fetchMerged = async (pillarenv: string, minionId = 'web') => {
    const reply = await bridge.requestPillar({ minionId, pillarenv, ttlMs: 5000 });
    return reply.ok ? toPlain(reply.pillar) : reply.error.code;
  };

  before(async () => {
    stack = await startTestStack();
    bridge = stack.bridge(await stack.addMaster('m1'));
    const write = createEstateWriter(stack.api);
    await write.collection('eu');
    await write.collection('web', 'eu');
    await write.minion('m1', 'web', ['web']);
  });
  after(() => stack[Symbol.asyncDispose]());

  test('pillars: their targets, what a list shows, and what cannot be updated', async () => {
    const root = await create({ tgt_type: 'root', name: 'a', value: 'root' });
    const minionPillar = await create({
      tgt_type: 'minion',
      minion_id: 'web',
      master: 'm1',
      name: 'own',
      value: 1,
    });
    const web = await create({ tgt_type: 'collection', tgt_id: 'web', name: 'a', value: 'web' });
    await create({ tgt_type: 'collection', tgt_id: 'eu', name: 'a', value: 'eu' });
    const key = await create({ tgt_type: 'root', name: 'key', value: SECRET, is_secret: true });
    assert.deepEqual(
      [root, minionPillar, web].map(({ pillarenv }) => pillarenv),
      ['base', 'minion_id:web;master:m1', `collection:web;user:${sub}`],
    );
    const { body } = await send('POST', '/pillars/list', {});
    const items = body.items as { name: string; tgt_type: string; value: unknown }[];
    assert.deepEqual(items.map(({ tgt_type, name, value }) => [tgt_type, name, value]).sort(), [
      ['minion', 'own', 1],
      ['root', 'a', 'root'],
      ['root', 'key', '*******'],
    ]);
    const put = (pid: unknown, headers?: Record<string, string>) =>
      send('PUT', `/pillars/${pid}`, { value: 'root' }, headers);
    assert.equal((await put(root.pid)).status, 428);
    assert.equal((await put(root.pid, { 'if-match': '*' })).status, 200);
    const refused = await put(key.pid, { 'if-match': '*' });
    assert.deepEqual([refused.status, refused.body.code], [409, 'secret_immutable']);
    assert.equal(
      (await send('POST', '/pillars', { tgt_type: 'root', name: 'b', value: 1, created_by: 'eve' })).status,
      422,
    );
  });

  test('master_get_pillar_data: environment order, decrypted secrets, and nothing that belongs to others', async () => {
    assert.deepEqual(await fetchMerged('base'), { a: 'root', key: SECRET, own: 1 });
    const collection = `collection:web;user:${sub}`;
    assert.deepEqual(await fetchMerged(`base,${collection}`), { a: 'web', key: SECRET, own: 1 });
    assert.deepEqual(await fetchMerged(`${collection},base`), { a: 'root', key: SECRET, own: 1 });
    assert.deepEqual(await fetchMerged(collection), { a: 'web' });
    assert.deepEqual(await fetchMerged(`collection:eu;user:${sub}`), { a: 'eu' });
    assert.equal(await fetchMerged('minion_id:web;master:m1'), 'forbidden');
    assert.equal(await fetchMerged(collection, 'newcomer'), 'forbidden');
  });

  test('tasks: their pillars, what is saved as defaults, and get_for_target', async () => {
    const schema = { type: 'object', properties: { port: { type: 'integer' }, key: { type: 'string' } } };
    assert.equal(
      (await send('POST', '/tasks/templates', { id: 'deploy', name: 'Deploy', schema })).status,
      201,
    );
    const pillars = [
      { name: 'port', value: 80 },
      { name: 'key', value: SECRET, is_secret: true },
    ];
    const minions = [{ master: 'm1', minion_id: 'web' }];
    const response = await send('POST', '/tasks', {
      tpl_id: 'deploy',
      minions,
      pillars,
      save_as_defaults: true,
    });
    assert.equal(response.status, 201, JSON.stringify(response.body));
    const defaults = (await send('GET', '/tasks/template/deploy/with-defaults')).body;
    assert.deepEqual((defaults.schema as typeof schema).properties, {
      ...schema.properties,
      port: { type: 'integer', default: 80 },
    });
    assert.ok(!JSON.stringify(defaults).includes('***') && JSON.stringify(defaults.secrets).includes('key'));
    const id = String(response.body.id);
    assert.deepEqual(await fetchMerged(`task:${id}`), { key: SECRET, port: 80 });
    const listNames = async (query: Record<string, string>) => {
      const { body } = await send('GET', `/pillars/for-target?${new URLSearchParams(query)}`);
      return (body.items as { name: string; pillarenv: string }[])
        .map(({ name, pillarenv }) => `${pillarenv} ${name}`)
        .sort();
    };
    assert.deepEqual(await listNames({ tgt_type: 'task', tgt_id: id }), [
      `task:${id} key`,
      `task:${id} port`,
    ]);
    const saved = `task_tpl:deploy;user:${sub}`;
    assert.deepEqual(await listNames({ tgt_type: 'task_tpl', tgt_id: 'deploy', user_sub: sub }), [
      `${saved} key`,
      `${saved} port`,
    ]);
    assert.deepEqual(await listNames({ tgt_type: 'root', tgt_id: 'root' }), []);
    assert.deepEqual(await listNames({ tgt_type: 'root', tgt_id: 'root', pillarenv: 'base' }), [
      'base a',
      'base key',
    ]);
  });
});
