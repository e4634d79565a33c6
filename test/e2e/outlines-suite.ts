import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import type { ApiClient, ApiClientResponse, BridgeClient } from '@colonnade/embedded';
import { createApiClient } from '@colonnade/embedded';
import { areGenerationsIdle } from '@colonnade/test-support/generations-idle';
import { scanFolderForSecrets } from '@colonnade/test-support/secret-leaks';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import {
  asOutlineYaml,
  fromPlain,
  parseUserInput,
  stringifyOrdered,
  toPlain,
  type Value,
  type ValueObject,
} from '@colonnade/value';

const ROOT = { tgt_type: 'root' };
const DB = { tgt_type: 'collection', collection_id: 'db' };
const toMinionTarget = (id: string) => ({ tgt_type: 'minion', master: 'm1', minion_id: id });
const yaml = (text: string) => parseUserInput(text, asOutlineYaml).value;
// biome-ignore lint/suspicious/noExplicitAny: tests read answers freely
const toPlainBody = ({ value }: Pick<ApiClientResponse, 'value'>) => toPlain(value ?? null) as any;

/**
 * Tests secret fields and references from the API through to a Salt master's reply, on the store that `getEnv`
 * configures.
 */
export function testOutlines(getEnv: () => Promise<Record<string, string>>): void {
  let world: TestStack;
  let bridge: BridgeClient;
  let editor: ApiClient;
  let write: ReturnType<typeof createEstateWriter>;

  before(async () => {
    world = await startTestStack({ env: await getEnv() });
    bridge = world.bridge(await world.addMaster('m1'));
    write = createEstateWriter(world.api);
    await write.collection('db');
    for (const id of ['db-1.example', 'db-2.example']) await write.minion('m1', id, ['db']);
    const response = await world.api.call('POST', '/tokens', { sub: 'editor', roles: ['editor'] });
    editor = createApiClient(world.stack.api.url, toPlainBody(response).token);
  });
  after(() => world?.[Symbol.asyncDispose]());

  const requestPillar = (minionId = 'db-1.example') => bridge.requestPillar({ minionId, pillarenv: 'auto' });
  async function fetchPillar(minionId?: string) {
    const reply = await requestPillar(minionId);
    assert.ok(reply.ok, reply.ok ? '' : reply.error.message);
    return toPlainBody({ value: reply.pillar });
  }
  async function create(target: object, name: string, text: string, fields: object = {}) {
    return toPlainBody(
      await world.api.call('POST', '/pillars', { ...target, name, outline: yaml(text), ...fields }),
    );
  }
  async function change(
    method: 'PUT' | 'POST',
    pid: string,
    action: string,
    body?: ValueObject,
    client = world.api,
  ) {
    const etag = (await world.api.call('GET', `/pillars/${pid}`)).headers.get('etag') ?? '';
    return await client.send(method, `/pillars/${pid}${action}`, body, { 'if-match': etag });
  }
  const put = (pid: string, outline: Value, client?: ApiClient) =>
    change('PUT', pid, '/outline', { outline }, client);
  function assertResponse(response: ApiClientResponse, status: number, detail?: RegExp): void {
    assert.equal(response.status, status, JSON.stringify(toPlainBody(response)));
    if (detail !== undefined) assert.match(toPlainBody(response).detail, detail);
  }
  async function callBulkRoute(route: string, body?: string) {
    const { api, secrets } = world.stack;
    const response = await fetch(new URL(route, api.url), {
      headers: { authorization: `Bearer ${secrets.adminToken}`, 'content-type': 'application/yaml' },
      ...(body === undefined ? {} : { method: 'POST', body }),
    });
    return { status: response.status, text: await response.text() };
  }

  test('an editor can change a port and reorder users, who keep their passwords, but cannot move a secret', async () => {
    const text =
      'port: 1\nadmin: !secret first-admin-text\nusers: [{name: a, password: !secret text-of-a}, {name: b, password: !secret text-of-b}]';
    const { pid, outline, value, is_secret } = await create(DB, 'postgres', text);
    assert.deepEqual([value, is_secret], ['*******', true]);
    const users = outline.users.toReversed();
    assertResponse(await put(pid, fromPlain({ port: 2, admin: { '!secret': null }, users }), editor), 200);
    const expected = {
      port: 2,
      admin: 'first-admin-text',
      users: [
        { name: 'b', password: 'text-of-b' },
        { name: 'a', password: 'text-of-a' },
      ],
    };
    assert.deepEqual((await fetchPillar()).postgres, expected);

    assertResponse(
      await put(pid, fromPlain({ banner: outline.admin }), editor),
      403,
      /to move a secret field to banner/u,
    );
    assertResponse(
      await put(pid, fromPlain({ ...outline, banner: { '!secret-ref': 'postgres:admin' } }), editor),
      403,
      /in every scope/u,
    );
    assertResponse(await change('POST', pid, '/rename', { name: 'motd' }, editor), 403);
    assertResponse(
      await put(pid, yaml('a: !generate {type: password, every: 59m}'), editor),
      403,
      /once an hour/u,
    );
    assertResponse(await put(pid, yaml('new: !secret')), 422, /new: an empty !secret keeps/u);
    assertResponse(await put(pid, yaml('a: !sealed 0123456789ab')), 422, /no longer has a secret field/u);
    for (const [method, action] of [
      ['PUT', ''],
      ['POST', '/replace'],
    ] as const)
      assertResponse(await change(method, pid, action, { value: 1n }), 409, /has an outline/u);
    for (const action of ['/seal', '/unseal'])
      assertResponse(await change('POST', pid, action), 409, /has an outline/u);

    const reveal = (field: string) => world.api.send('POST', `/pillars/${pid}/reveal?field=${field}`);
    assert.equal(toPlainBody(await reveal('users:1:password')).value, 'text-of-a');
    assertResponse(await reveal('port'), 409, /contains no secret field/u);
    const { changes } = toPlainBody(await world.api.call('GET', `/pillars/${pid}/diff`));
    assert.deepEqual(changes[0], { path: '/port', before: 1, after: 2 });
    const countMatches = async (text: string) =>
      toPlainBody(await world.api.call('POST', '/pillars/search', { value: text })).items.length;
    assert.deepEqual([await countMatches('"name":"b"'), await countMatches('A256GCM')], [1, 0]);
    assert.deepEqual(
      (await scanFolderForSecrets(world.stack.dir, ['first-admin-text', 'text-of-a'])).leaks,
      [],
    );
  });

  test('adding a first reference keeps the history, and a sealed field leaves no trace in the history or with hooks', async () => {
    const { pid } = await write.pillar(ROOT, 'mail', { password: 'was-plain-at-first' });
    const listPurgedFlags = async () =>
      toPlainBody(await world.api.call('GET', `/pillars/${pid}/versions`)).items.map(
        (version: { purged: boolean }) => version.purged,
      );
    assertResponse(await put(pid, yaml('password: was-plain-at-first\nfrom: !ref colonnade:minion')), 200);
    assert.deepEqual(await listPurgedFlags(), [false, false]);
    const folder = path.join(world.stack.dir, 'hooks', 'share');
    const findTracesInShare = async () => (await scanFolderForSecrets(folder, ['was-plain-at-first'])).leaks;
    await waitFor('the hooks to have the plain field', async () => (await findTracesInShare()).length > 0, {
      limitMs: 60_000,
      everyMs: 200,
    });
    assertResponse(
      await put(pid, yaml('password: !secret was-plain-at-first\nfrom: !ref colonnade:minion')),
      200,
    );
    assert.deepEqual(await listPurgedFlags(), [true, true, false]);
    assert.deepEqual((await fetchPillar()).mail, { password: 'was-plain-at-first', from: 'db-1.example' });
    await waitFor('the hooks to lose it', async () => (await findTracesInShare()).length === 0, {
      limitMs: 60_000,
      everyMs: 200,
    });
  });

  test('an override reaches references, a hidden pillar reaches no minion, and explain shows both', async () => {
    await write.pillar(ROOT, 'colonnade_merge', { db: 'deep' });
    await write.pillar(ROOT, 'db', { host: 'db.example', note: `\${db:host}` });
    const hidden = await create(ROOT, 'shared/db', '!secret shared-text', { hidden: true });
    await create(
      DB,
      'app',
      `url: !secret-text 'pg://\${shared/db}@\${db:host}'\nhost: !ref db:host\nnote: !ref db:note`,
    );
    await write.pillar(toMinionTarget('db-2.example'), 'db', { host: 'near.example' });
    const first = await fetchPillar();
    const second = await fetchPillar('db-2.example');
    assert.deepEqual(first.app, {
      url: 'pg://shared-text@db.example',
      host: 'db.example',
      note: `\${db:host}`,
    });
    assert.equal(second.app.url, 'pg://shared-text@near.example');
    assert.equal(Object.hasOwn(first, 'shared/db'), false);
    assertResponse(
      await change('PUT', hidden.pid, '/outline', { outline: yaml('!secret'), hidden: false }, editor),
      403,
      /to unhide/u,
    );

    const changes = [{ op: 'set', ...ROOT, name: 'draft', outline: yaml('[!secret draft-text, !ref gone]') }];
    const { keys } = toPlainBody(
      await world.api.call('POST', '/explain/preview', { master: 'm1', minion_id: 'db-2.example', changes }),
    );
    const findKey = (name: string) => keys.find((key: { name: string }) => key.name === name);
    const [url, host] = findKey('app').fields;
    assert.deepEqual(
      [url.path, url.value, url.is_secret, findKey('shared/db').hidden],
      ['url', '*******', true, true],
    );
    assert.deepEqual(
      [host.value, host.refers_to],
      ['near.example', [{ name: 'db', path: 'db:host', from: ['minion_id:db-2.example;master:m1'] }]],
    );
    assert.deepEqual(
      findKey('draft').fields.map((field: { value: unknown; fault?: string }) => field.fault ?? field.value),
      ['*******', 'the minion has no gone'],
    );
    assert.doesNotMatch(JSON.stringify(keys), /draft-text|shared-text/u);
  });

  test('a broken reference fails only its minion, and numeric keys are an error for an older module', async () => {
    const forceCreate = (name: string, text: string) =>
      world.api.call('POST', '/pillars?force=true', {
        ...toMinionTarget('db-2.example'),
        name,
        outline: yaml(text),
      });
    const broken = toPlainBody(await forceCreate('loop', '{a: !ref loop:b, b: !ref loop:a}'));
    const reply = await requestPillar('db-2.example');
    assert.deepEqual(reply.ok || reply.error, {
      code: 'bad_request',
      message: 'loop:a: its references form a cycle',
    });
    await fetchPillar();
    await write.remove(broken.pid);

    const typed = toPlainBody(await forceCreate('redis', '6379: !secret {value: !!binary i/8AAQ==}'));
    const marked = await requestPillar('db-2.example');
    assert.ok(!marked.ok);
    assert.match(marked.error.message, /update this master's Colonnade module/u);
    assert.deepEqual(marked.marked?.names, ['redis']);
    assert.equal(
      stringifyOrdered((marked.marked.pillar as ValueObject).redis ?? null),
      '{"!int 6379":{"!binary":"i/8AAQ=="}}',
    );
    await write.remove(typed.pid);
  });

  test('a task cannot get an outline through a write, a move or an import', async () => {
    await world.api.call('POST', '/tasks/templates', { id: 'job', name: 'job', schema: { type: 'object' } });
    const minions = [{ master: 'm1', minion_id: 'db-2.example' }];
    const { id } = toPlainBody(
      await world.api.call('POST', '/tasks', { tpl_id: 'job', minions, pillars: [] }),
    );
    const task = { tgt_type: 'task', tgt_id: id };
    const outline = { '!ref': 'colonnade:host' };
    const refusal = /a pillar of a task or template cannot/u;
    assertResponse(
      await world.api.send('POST', '/pillars', { ...task, name: 'node', outline }),
      422,
      refusal,
    );
    const { pid } = await create(toMinionTarget('db-2.example'), 'node', '!ref colonnade:host');
    assertResponse(await change('POST', pid, '/move', task), 422, /cannot be moved to tasks/u);
    const record = `{kind: pillar, tgt_type: task, tgt_id: '${id}', name: node, outline: !ref colonnade:host }`;
    assert.match((await callBulkRoute('/import', record)).text, refusal);
  });

  test('an editor can move a minion with plain references, but not one with a secret reference', async () => {
    const other = world.bridge(await world.addMaster('m2'));
    await write.minion('m1', 'mover', []);
    await create(toMinionTarget('mover'), 'node', '!ref colonnade:master');
    const { pid } = await create(toMinionTarget('mover'), 'copy', '!secret-ref node');
    const move = () =>
      editor.send('POST', '/masters/m1/minions/mover/move', { master: 'm2' }, { 'if-match': '*' });
    assertResponse(await move(), 403, /in every scope/u);
    await write.remove(pid);
    assert.ok((await move()).status < 300);
    const reply = await other.requestPillar({ minionId: 'mover', pillarenv: 'auto' });
    assert.equal(reply.ok && (reply.pillar as ValueObject).node, 'm2');
  });

  test('rename, move, undo, export, import and rewrap keep the pillar intact', async () => {
    const start = await write.pillar(ROOT, 'life', { port: 1n });
    const { pid, clock: plainClock } = toPlainBody(await world.api.call('GET', `/pillars/${start.pid}`));
    const { clock } = toPlainBody(
      await put(pid, yaml('{port: 2, key: !secret key-text, made: !generate password}')),
    );
    const expected = (await fetchPillar()).life;
    assert.match(expected.made, /^[A-Za-z0-9]{32}$/u);
    assertResponse(await change('POST', pid, '/restore', { tick: BigInt(plainClock) }), 200);
    assert.deepEqual((await fetchPillar()).life, { port: 1 });
    assertResponse(await change('POST', pid, '/rename', { name: 'lives' }), 200);
    assertResponse(await change('POST', pid, '/restore', { tick: BigInt(clock) }, editor), 403);
    assertResponse(await change('POST', pid, '/restore', { tick: BigInt(clock) }), 200);
    assertResponse(await change('POST', pid, '/move', DB), 200);
    assert.deepEqual((await fetchPillar()).lives, expected);

    const exported = (await callBulkRoute('/export?format=yaml')).text;
    assert.match(exported, /key: !sealed [0-9a-f]{12}/u);
    assert.match((await callBulkRoute('/import', exported)).text, /"pillars":\{"created":0,"updated":0,/u);
    await write.remove(pid);
    assert.match((await callBulkRoute('/import', exported)).text, /"pillars":\{"created":1,"updated":0,/u);
    assert.deepEqual((await fetchPillar()).lives, expected);

    const buildRecord = (key: string) =>
      `{kind: pillar, tgt_type: collection, collection_id: db, name: lives, outline: {port: 3, key: ${key} , made: !generate password}}`;
    assert.match(
      (await callBulkRoute('/import', buildRecord('!secret other-text'))).text,
      /secret_immutable/u,
    );
    assert.equal((await callBulkRoute('/import', buildRecord('!secret'))).status, 200);
    assert.deepEqual((await fetchPillar()).lives, { ...expected, port: 3 });
    const replaced = await callBulkRoute('/import?replace_secrets=true', buildRecord('!secret other-text'));
    assert.doesNotMatch(replaced.text, /other-text/u);
    const dryRunImport = (text: string) => callBulkRoute('/import?replace_secrets=true&dry_run=true', text);
    const quoted = buildRecord('{"!secret": x}');
    assert.match((await dryRunImport(quoted)).text, /lives:key is secret, and an edit can't make it plain/u);
    assert.match((await dryRunImport(quoted.replace('lives', 'other'))).text, /is an ordinary key in YAML/u);
    // A secret may have the same value as a field that stays plain, but not as one that the import would have to purge.
    const likePort = buildRecord("!secret '3'");
    assert.match((await dryRunImport(likePort)).text, /"acceptable":true/u);
    assert.match(
      (await dryRunImport(likePort.replace('port: 3', 'port: 4'))).text,
      /already stored in plain text/u,
    );

    await world.api.call('POST', '/keys/pillars/rotate');
    const raiseMinVersion = async () => {
      await world.api.send('POST', '/keys/pillars/rewrap');
      return await world.api.call('POST', '/keys/pillars/min-version', { version: 2n });
    };
    await waitFor('the rewrap', raiseMinVersion, { limitMs: 90_000, everyMs: 1000 });
    await world.api.call('POST', '/keys/pillars/destroy', { version: 1n });
    assert.deepEqual((await fetchPillar()).lives, { ...expected, port: 3, key: 'other-text' });
  });

  test('a new minion gets its own certificate on its first request, and it is deleted with the minion', async () => {
    await world.api.call('POST', '/authorities', { name: 'internal', hosts: ['m*/*'] });
    const { pid } = await create(ROOT, 'tls', '!generate {type: certificate, per: minion, ca: internal}');
    const { tls } = await fetchPillar('new-1.example');
    assert.equal(new X509Certificate(tls.cert).subjectAltName, 'DNS:new-1.example');
    assert.deepEqual((await fetchPillar('new-1.example')).tls, tls);
    await world.api.call('DELETE', '/masters/m1/minions/new-1.example', undefined, { 'if-match': '*' });
    assert.notEqual((await fetchPillar('new-1.example')).tls.key, tls.key);
    const other =
      '{kind: pillar, tgt_type: root, name: tls, outline: !generate {type: password, per: minion}}';
    assert.match((await callBulkRoute('/import', other)).text, /secret_immutable/u);
    await write.remove(pid);
  });

  test('with serve: generation, a refused change to a plain field or a reference target is not delivered', async () => {
    const target = await create(ROOT, 'shared/target', 'host: one', { hidden: true });
    const { pid } = await create(
      ROOT,
      'served',
      '{port: 1, key: !secret served-text, host: !ref shared/target:host}',
    );
    const etag = (await world.api.call('GET', '/masters/m1')).headers.get('etag') ?? '';
    const master = { envs: [], on_unknown_minion: 'register', serve: 'generation' };
    await world.api.call('PUT', '/masters/m1', master, { 'if-match': etag });
    const waitUntilServed = (port: number, host: string) =>
      waitFor(
        `port ${port}`,
        async () => {
          assert.deepEqual((await fetchPillar()).served, { port, key: 'served-text', host });
          return await areGenerationsIdle(world.api);
        },
        { limitMs: 60_000, everyMs: 200 },
      );
    await waitUntilServed(1, 'one');

    const hook = path.join(world.stack.hooksDir, 'policy-generation-node-ready', '20-refuse');
    await writeFile(hook, '#!/bin/sh\nexit 1\n', { mode: 0o755 });
    assertResponse(await put(pid, yaml('{port: 2, key: !secret , host: !ref shared/target:host}')), 200);
    assertResponse(await put(target.pid, yaml('host: two')), 200);
    const explain = () => world.api.call('GET', '/explain?master=m1&minion_id=db-1.example');
    await waitFor('the refusal', async () => toPlainBody(await explain()).generation.reason !== undefined, {
      limitMs: 60_000,
      everyMs: 200,
    });
    assert.deepEqual((await fetchPillar()).served, { port: 1, key: 'served-text', host: 'one' });
    await rm(hook);
    await write.pillar(ROOT, 'next', 1n);
    await waitUntilServed(2, 'two');
  });

  test('!remove and a negated rule shape what a minion gets, and survive an export', async () => {
    const master = world.bridge(await world.addMaster('shapes'));
    await write.collection('lean');
    const rule = {
      all: [
        { field: 'master', op: 'eq', value: 'shapes' },
        { not: { field: 'minion_id', op: 'glob', pattern: 'test-*' } },
      ],
    };
    await world.api.call('PUT', '/collections/lean/rule', fromPlain(rule), { 'if-match': '*' });
    await write.collection('full');
    const full = { tgt_type: 'collection', collection_id: 'full' };
    const lean = { tgt_type: 'collection', collection_id: 'lean' };
    await write.moveCollection('lean', 'full');
    await create(full, 'colonnade_merge', 'listen: deep');
    await create(full, 'listen', '{http: 80, https: 443}');
    const { pid } = await create(lean, 'listen', 'http: !remove');
    const fetchListen = async (minionId: string) => {
      const reply = await master.requestPillar({ minionId, pillarenv: 'auto' });
      return reply.ok ? toPlainBody({ value: reply.pillar }).listen : reply.error.message;
    };
    assert.deepEqual([await fetchListen('web-1'), await fetchListen('test-1')], [{ https: 443 }, undefined]);
    const { keys } = toPlainBody(await world.api.call('GET', '/explain?master=shapes&minion_id=web-1'));
    const [removed] = keys.find(({ name }: { name: string }) => name === 'listen').fields;
    assert.deepEqual([removed.path, removed.marker, removed.pid], ['http', { '!remove': null }, pid]);
    const records = (await callBulkRoute('/export?format=yaml')).text.split(/^---\n/mu);
    const exported = records.find((record) => record.includes('!remove')) ?? '';
    await write.remove(pid);
    assert.deepEqual(await fetchListen('web-1'), { http: 80, https: 443 });
    const imported = await callBulkRoute('/import', exported);
    assert.equal(imported.status, 200, imported.text);
    assert.deepEqual(await fetchListen('web-1'), { https: 443 });
  });

  test('references to grains follow the inventory, within their limits', async () => {
    const master = world.bridge(await world.addMaster('g'));
    const target = { tgt_type: 'collection', collection_id: 'sites' };
    const sendGrains = (grains: object, client = world.api) =>
      client.send(
        'POST',
        '/inventories',
        fromPlain({ master: 'g', minion_id: 'lb', properties: { grains } }),
      );
    const post = (name: string, text: string, query = '') =>
      world.api.send('POST', `/pillars${query}`, { ...target, name, outline: yaml(text) });
    const fetchBalancer = async () => {
      const reply = await master.requestPillar({ minionId: 'lb', pillarenv: 'auto' });
      return reply.ok ? toPlainBody({ value: reply.pillar }).balancer : reply.error.message;
    };
    await write.collection('sites');
    await write.minion('g', 'lb', ['sites']);
    const text = `{name: !text '\${colonnade:grains:site}-lb', cpus: !ref colonnade:grains:hw:cpus }`;
    assertResponse(await post('balancer', text), 409, /inventory has no .* at colonnade:grains:site/u);
    await sendGrains({ site: 'fra', hw: { cpus: 4 } });
    assertResponse(await post('balancer', text), 201);
    assert.deepEqual(await fetchBalancer(), { name: 'fra-lb', cpus: 4 });
    await sendGrains({ site: { $enc: {} }, hw: { cpus: 4 } });
    assert.match(await fetchBalancer(), /balancer:name: the minion's inventory has no/u);
    await sendGrains({ site: `\${db:password}`, hw: { cpus: 4 } });
    assert.equal((await fetchBalancer()).name, `\${db:password}-lb`);
    await sendGrains({ site: 'ams', hw: { cpus: 4 } });
    const { keys } = toPlainBody(await world.api.call('GET', '/explain?master=g&minion_id=lb'));
    assert.equal(keys.find(({ name }: { name: string }) => name === 'balancer').fields[0].value, 'ams-lb');

    for (const [name, invalidOutline, expectedDetail] of [
      ['url', `!secret-text 'https://\${colonnade:grains:site}'`, /!secret-text cannot use a grain/u],
      ['schedule', 'job: !ref colonnade:grains:site', /controls Salt cannot use a grain/u],
      ['all', '!ref colonnade:grains', /name one grain/u],
      [
        'tls',
        `!generate {type: certificate, ca: ca, per: minion, names: ['\${colonnade:grains:site}']}`,
        /only colonnade:minion/u,
      ],
    ] as const)
      assertResponse(await post(name, invalidOutline, '?force=true'), 422, expectedDetail);
    assertResponse(
      await post('url', `!secret-text '\${balancer:name}'`),
      409,
      /balancer:name contains a grain/u,
    );
    assertResponse(
      await post('schedule', '!ref balancer'),
      409,
      /must not be able to choose values that control Salt/u,
    );

    // Only a changed grain starts a generation here, and the master then serves what the hooks accepted.
    const served = { envs: [], on_unknown_minion: 'register', serve: 'generation' };
    await world.api.call('PUT', '/masters/g', served, { 'if-match': '*' });
    const waitUntilServed = (name: string) =>
      waitFor(
        name,
        async () => (await fetchBalancer()).name === name && (await areGenerationsIdle(world.api)),
        {
          limitMs: 120_000,
          everyMs: 200,
        },
      );
    await waitUntilServed('ams-lb');
    await sendGrains({ site: 'lon', hw: { cpus: 4 } });
    await waitUntilServed('lon-lb');

    await world.api.call('POST', '/tokens', { sub: 'lead', roles: ['admin'] });
    const protection = { collection: 'sites', approvers: ['lead'] };
    await world.api.call('PUT', '/protections/sites', protection, { 'if-none-match': '*' });
    assertResponse(await sendGrains({ site: 'lon', hw: { cpus: 4 }, unused: 1 }, editor), 200);
    assertResponse(
      await sendGrains({ site: 'par', hw: { cpus: 4 } }, editor),
      409,
      /held by the protection sites/u,
    );
    assertResponse(await sendGrains({}, editor), 409, /held by the protection sites/u);
  });
}
