import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import type { ExplainResponse } from '@colonnade/contracts';
import { createApiClient } from '@colonnade/embedded';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, stringifyOrdered, toPlain } from '@colonnade/value';

const ROOT = { tgt_type: 'root' };
const SSHD = {
  instances: 'one',
  path: 'techniques/system/sshd/1',
  files: { 'init.sls': '0'.repeat(64) },
  parameters: { type: 'object', properties: { port: { type: 'integer' } } },
};

let world: TestStack;
const put = (name: string, value: unknown, isSecret = false) =>
  createEstateWriter(world.api).pillar(ROOT, name, fromPlain(value), isSecret);
async function callApi<T = ExplainResponse>(method: 'GET' | 'POST', url: string, body?: object): Promise<T> {
  return toPlain((await world.api.call(method, url, body && fromPlain(body))).value ?? null) as T;
}

before(async () => {
  world = await startTestStack({ env: { GENERATION_DEBOUNCE_MS: '50' } });
  await world.addMaster('live');
  await createEstateWriter(world.api).minion('live', 'web-1', []);
  await put('technique/sshd/1', SSHD);
  await put('directive/open', { technique: 'sshd/1', parameters: { port: 22 } });
  await put('rule/base', { directives: ['open', 'strict'] });
});
after(() => world[Symbol.asyncDispose]());

test('explain shows current, past and previewed policies', async () => {
  const url = '/explain?master=live&minion_id=web-1';
  const earlier = await callApi('GET', url);
  assert.match(earlier.policies?.order[1]?.error ?? '', /names the directive strict/);
  const value = { technique: 'sshd/1', priority: 0 };
  const changes = [{ op: 'set', ...ROOT, name: 'directive/strict', value }];
  const preview = await callApi('POST', '/explain/preview', { master: 'live', minion_id: 'web-1', changes });
  assert.equal(preview.policies?.order[0]?.discarded[0]?.directive, 'open');
  await put('directive/strict', value);
  assert.deepEqual((await callApi('GET', url)).policies, preview.policies);
  assert.deepEqual((await callApi('GET', `${url}&at=${earlier.clock}`)).policies, earlier.policies);
});

test('a refused write names the invalid field', async () => {
  await assert.rejects(put('rule/typo', { directive: ['a'] }), /directives: is missing/);
  await assert.rejects(put('rule/hidden', { directives: [] }, true), /cannot be a secret/);
  await assert.rejects(put('colonnade_policies', []), /reserved/);
  await assert.rejects(put('technique/t/1', { ...SSHD, parameters: { type: 'no' } }), /schema/);
  const invalidDirective = { technique: 'sshd/1', parameters: { port: 'ssh' } };
  await assert.rejects(put('directive/wrong', invalidDirective), /port must be integer/);
  const { pid } = await put('directive/right', { technique: 'sshd/1' });
  await assert.rejects(createEstateWriter(world.api).update(pid, invalidDirective), /port must be integer/);
  const importPillar = (name: string, value: unknown) =>
    world.api.call('POST', '/import?format=json', fromPlain({ kind: 'pillar', ...ROOT, name, value }), {
      'content-type': 'application/x-ndjson',
    });
  await assert.rejects(importPillar('directive/wrong', invalidDirective), /port must be integer/);
  // Simulate an export made before these names were reserved.
  await importPillar('rule/firewall', { port: 22 });
  const { policies } = await callApi('GET', '/explain?master=live&minion_id=web-1');
  assert.equal(policies?.ignored[0]?.name, 'rule/firewall');
});

test('a technique gets a schema only if its enabled directives fit it', async () => {
  const { parameters: _, ...untyped } = SSHD;
  const typed = { ...untyped, parameters: { type: 'object', required: ['text'] } };
  const { pid } = await put('technique/banner/1', untyped);
  await put('directive/old', { technique: 'banner/1', parameters: { line: 'Hello' } });
  await put('directive/off', { technique: 'banner/1', enabled: false });
  await assert.rejects(createEstateWriter(world.api).update(pid, typed), /rejects directive\/old in base/);
  async function importPillars(values: object): Promise<void> {
    const lines = Object.entries(values).map(
      ([name, value]) => `${JSON.stringify({ kind: 'pillar', ...ROOT, name, value })}\n`,
    );
    const headers = { 'content-type': 'application/x-ndjson' };
    const body = new Blob(lines).stream();
    await (await world.api.stream('POST', '/import?format=json', { body, headers })).text();
  }
  await assert.rejects(importPillars({ 'technique/banner/1': typed }), /rejects directive\/old in base/);
  const directive = { technique: 'banner/1', parameters: { text: 'Hello' } };
  await importPillars({ 'technique/banner/1': typed, 'directive/old': directive });
});

test('an editor can write rules, but not techniques', async () => {
  const { token } = await callApi<{ token: string }>('POST', '/tokens', { sub: 'editor', roles: ['editor'] });
  const { pillar } = createEstateWriter(createApiClient(world.stack.api.url, token));
  await pillar(ROOT, 'rule/empty', { directives: [] });
  await assert.rejects(pillar(ROOT, 'technique/own/1', SSHD), { code: 'forbidden' });
});

test('a token with a name prefix can write only the rules with that prefix', async () => {
  const scoped_roles = [{ role: 'editor', name_prefixes: ['rule/web-'] }];
  const { token } = await callApi<{ token: string }>('POST', '/tokens', { sub: 'web', scoped_roles });
  const { pillar } = createEstateWriter(createApiClient(world.stack.api.url, token));
  await pillar(ROOT, 'rule/web-shop', { directives: [] });
  await assert.rejects(pillar(ROOT, 'rule/db-shop', { directives: [] }), { code: 'forbidden' });
  await assert.rejects(pillar(ROOT, 'directive/web-shop', { technique: 'sshd/1' }), { code: 'forbidden' });
});

test('a master with serve: generation gets only what the hooks accepted', async () => {
  const estate = createEstateWriter(world.api);
  const bridge = world.bridge(await world.addMaster('held'));
  const fetchServed = async (minionId = 'web-1', pillarenv = 'auto') => {
    const reply = await bridge.requestPillar({ minionId, pillarenv, ttlMs: 20_000 });
    return reply.ok ? stringifyOrdered(reply.pillar) : reply.error.code;
  };
  const change = async (method: 'PUT' | 'POST', url: string, action: string, body: object) => {
    const etag = (await world.api.call('GET', url)).headers.get('etag') ?? '';
    await world.api.call(method, url + action, fromPlain(body), { 'if-match': etag });
  };
  const setMaster = (overrides: object) =>
    change('PUT', '/masters/held', '', { envs: [], on_unknown_minion: 'register', ...overrides });
  const waitForGeneration = (pattern: RegExp) =>
    waitFor(`a generation like ${pattern}`, async () => {
      const generation = (await callApi('GET', '/explain?master=held&minion_id=web-1')).generation;
      return (
        pattern.test(JSON.stringify(generation)) &&
        generation !== undefined &&
        'id' in generation &&
        generation.id
      );
    });
  const minionTarget = { tgt_type: 'minion', master: 'held', minion_id: 'web-1' };
  await estate.collection('web');
  await estate.minion('held', 'web-1', ['web']);
  await setMaster({ serve: 'generation' });
  // A client that does not know the field leaves it unchanged.
  await setMaster({});
  await put('colonnade_merge', { db: 'deep' });
  await put('db', { host: 'db-1' });
  const secret = await estate.pillar(minionTarget, 'db', { user: 'app', password: 'first' }, true);
  const motd = await put('motd', 'good');
  const first = await waitForGeneration(/"waiting":\[\]/);
  const accepted = await fetchServed();
  assert.match(accepted, /base\/strict.*"db":{"host":"db-1","user":"app","password":"first"},"motd":"good"/);

  const hook = '#!/bin/sh\n! grep -q forbidden "$RUDDER_POLICIES_DIRECTORY_NEW/pillar.json"\n';
  await writeFile(path.join(world.stack.hooksDir, 'policy-generation-node-ready', '20-check'), hook, {
    mode: 0o755,
  });
  await estate.update(motd.pid, 'forbidden');
  await change('POST', `/pillars/${secret.pid}`, '/replace', { value: { password: 'second' } });
  assert.equal(await waitForGeneration(/"waiting":\["db","motd"\],"reason":".*20-check/), first);
  assert.equal(await fetchServed(), accepted);
  await estate.collection('later');
  await change('PUT', '/masters/held/minions/web-1', '', { collections: ['web', 'later'] });
  const fetchCollections = async () => {
    const reply = await bridge.requestPillar({ minionId: 'web-1', pillarenv: 'auto', ttlMs: 20_000 });
    return reply.ok && reply.collections;
  };
  assert.deepEqual(await fetchCollections(), ['web']);
  assert.equal(await fetchServed('web-1', 'base'), accepted);
  assert.equal(await fetchServed('newcomer'), 'forbidden');

  await callApi('POST', '/tasks/templates', { id: 'deploy', name: 'Deploy', schema: {} });
  const minions = [{ master: 'held', minion_id: 'web-1' }];
  const task = await callApi<{ id: string }>('POST', '/tasks', {
    tpl_id: 'deploy',
    minions,
    pillars: [{ name: 'tag', value: 'v2' }],
  });
  assert.equal(await fetchServed('web-1', `task:${task.id}`), '{"tag":"v2"}');
  assert.match(await fetchServed('web-1', `auto,task:${task.id}`), /"motd":"good".*"tag":"v2"/);

  await estate.update(motd.pid, 'better');
  assert.notEqual(await waitForGeneration(/"waiting":\[\]/), first);
  assert.match(await fetchServed(), /"password":"second"},"motd":"better"/);
  assert.deepEqual(await fetchCollections(), ['later', 'web']);
  assert.doesNotMatch(await fetchServed(), /colonnade:collections/);
  assert.match(await (await world.api.stream('GET', '/export')).text(), /serve"?: ?"?generation/);

  await estate.update(motd.pid, 'forbidden');
  await world.stack.hooks.kill('SIGKILL');
  assert.equal(await fetchServed(), 'unavailable');
  await setMaster({ serve: 'live' });
  assert.match(await fetchServed(), /"motd":"forbidden"/);
});
