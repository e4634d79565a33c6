import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import type { AuditEntry, ExplainResponse, HealthReport } from '@colonnade/contracts';
import { createApiClient } from '@colonnade/embedded';
import { assertProblem, sendPlain, toPlainBody } from '@colonnade/test-support/pillar-api/harness';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';

type Version = { op: string; name: string; value: unknown; clock: number; previous?: Version };

const ROOT = { tgt_type: 'root' };
const MEMBERS = {
  a: ['shop'],
  b: ['shop', 'db'],
  c: ['db', 'web'],
  d: [],
  e: ['shop', 'web'],
  f: ['shop', 'db', 'web'],
};
const LONG_WAIT = { limitMs: 60_000 };
let world: TestStack;
let write: ReturnType<typeof createEstateWriter>;
const pids: string[] = [];

const get = async <T>(url: string, api = world.api) => toPlainBody(await api.call('GET', url)) as T;
const explain = (id: string, extraQuery = '') =>
  get<ExplainResponse>(`/explain?master=salt&minion_id=${id}${extraQuery}`);

/** Reads a list in pages of two. */
async function list<T>(url: string): Promise<T[]> {
  const items: T[] = [];
  for (let cursor = ''; ;) {
    const page = await get<{ items: T[]; next_cursor: string | null }>(`${url}&limit=2${cursor}`);
    items.push(...page.items);
    if (page.next_cursor === null) return items;
    cursor = `&cursor=${page.next_cursor}`;
  }
}

async function createToken(body: object) {
  const { id, token } = toPlainBody(await sendPlain(world.api, 'POST', '/tokens', body));
  return { id, api: createApiClient(world.stack.api.url, String(token)) };
}

before(async () => {
  world = await startTestStack();
  write = createEstateWriter(world.api);
  await world.addMaster('salt');
  await write.collection('web');
  await write.collection('shop', 'web');
  await write.collection('db');
  for (const [id, collections] of Object.entries(MEMBERS)) await write.minion('salt', id, collections);
  pids.push((await write.pillar(ROOT, 'motd', 'root')).pid);
  for (const id of ['web', 'shop', 'db'])
    pids.push(
      (await write.pillar({ tgt_type: 'collection', collection_id: id }, 'motd', id, id === 'web')).pid,
    );
  pids.push((await write.pillar({ tgt_type: 'minion', master: 'salt', minion_id: 'a' }, 'motd', 'own')).pid);
});
after(() => world[Symbol.asyncDispose]());

test('a collection counts each minion in or below it once', async () => {
  assert.deepEqual(await get('/counts'), {
    minions: 6,
    masters: [{ id: 'salt', minions: 6 }],
    collections: [
      { id: 'db', minions: 3 },
      { id: 'shop', minions: 4 },
      { id: 'web', minions: 5 },
    ],
  });
});

test('the impact of each pillar agrees with what the merger explains for every minion', async () => {
  const explanations = await Promise.all(Object.keys(MEMBERS).map((id) => explain(id)));
  for (const pid of pids) {
    const winCount = explanations.filter(({ keys }) => keys[0]?.winner.pid === pid).length;
    const overrides = explanations
      .filter(({ keys }) => keys[0]?.overrode.some((layer) => layer.pid === pid))
      .map(({ master, minion_id, keys }) => ({ master, minion_id, pillarenv: keys[0]?.winner.pillarenv }));
    const overridden = overrides.length;
    assert.deepEqual(await get(`/pillars/${pid}/impact`), {
      reached: winCount + overridden,
      overridden,
      overrides,
    });
  }
});

test("merge options don't count as overridden by those of a later scope", async () => {
  const { pid } = await write.pillar(ROOT, 'colonnade_merge', { nginx: 'deep' });
  const inDb = { tgt_type: 'collection', collection_id: 'db' };
  const later = await write.pillar(inDb, 'colonnade_merge', { users: 'deep' });
  assert.deepEqual(await get(`/pillars/${pid}/impact`), { reached: 6, overridden: 0, overrides: [] });
  for (const created of [pid, later.pid]) await write.remove(created);
});

test('current and past layers include their value and user, and an overridden secret stays masked', async () => {
  const { clock } = await explain('a');
  const { api } = await createToken({ sub: 'deploy', roles: ['editor'] });
  await createEstateWriter(api).update(pids[0] ?? '', 'later');
  const fetchLayers = async (extraQuery: string) =>
    (await explain('a', extraQuery)).keys[0]?.overrode.map(({ value, by }) => `${value} ${by}`);
  const nearer = ['shop bootstrap-admin', '******* bootstrap-admin'];
  assert.deepEqual(await fetchLayers('&layers=show'), [...nearer, 'later deploy']);
  assert.deepEqual(await fetchLayers(`&layers=show&at=${clock}`), [...nearer, 'root bootstrap-admin']);
  assert.equal((await fetchLayers('&layers=show&values=omit'))?.at(-1), 'undefined deploy');
  assert.equal((await fetchLayers(''))?.at(-1), 'undefined undefined');
});

test("a minion's changes and a pillar's versions are listed newest first, including deletions", async () => {
  const { pid } = await write.pillar(ROOT, 'port', 1n);
  const { created_at: since } = await get<{ created_at: string }>(`/pillars/${pid}`);
  await write.update(pid, 2n);
  await write.pillar({ tgt_type: 'collection', collection_id: 'db' }, 'elsewhere', 1n);
  await write.remove(pid);
  const changes = await list<Version>(`/masters/salt/minions/a/changes?since=${since}`);
  assert.deepEqual(
    changes.map(({ op, name, previous }) => `${op} ${name} ${previous?.value}`),
    ['delete port 2', 'update port 1', 'create port undefined'],
  );
  const versions = await list<Version>(`/pillars/${pid}/versions?order=newest`);
  assert.deepEqual(
    versions.map(({ op }) => op),
    ['delete', 'update', 'create'],
  );
});

test('the audit log can be searched by user, kind, object and time', async () => {
  const { api } = await createToken({ sub: 'audited', roles: ['editor', 'secret-reader'] });
  const { pid } = await createEstateWriter(api).pillar(ROOT, 'pin', 'hidden', true);
  await api.call('POST', `/pillars/${pid}/reveal`);
  await api.call('POST', '/scopes/restore', { pillarenv: 'base', at: 1n, pids: [pid], dry_run: true });
  assertProblem(await api.send('GET', '/audit'), 403, 'forbidden');
  const fetchKinds = async (query: string) =>
    (await list<AuditEntry>(`/audit?${query}`)).map(({ kind }) => kind);
  await waitFor('the refusal', async () => (await fetchKinds('user=audited&kind=refused')).length, LONG_WAIT);
  assert.deepEqual(await fetchKinds('user=audited&kind=notable'), ['refused', 'reveal', 'change']);
  assert.deepEqual(
    (await list<AuditEntry>('/audit?name=pin&kind=change')).map(({ uid }) => uid),
    [pid],
  );
  assert.deepEqual(await fetchKinds('until=2020-01-01T00:00:00Z'), []);
  assert.deepEqual(await fetchKinds('cluster=other'), []);
  const cursor = Buffer.from('c1:other').toString('base64url');
  assertProblem(await world.api.send('GET', `/audit?cursor=${cursor}`), 422, 'unprocessable');
});

test("health shows the expiration of other users' tokens only to an admin", async () => {
  const { id } = await createToken({ sub: 'ending', roles: ['viewer'], expires_in_s: 30 * 86_400 });
  const { api } = await createToken({ sub: 'other', roles: ['viewer'], expires_in_s: 3600 });
  const reports = await Promise.all([get<HealthReport>('/health'), get<HealthReport>('/health', api)]);
  assert.deepEqual(
    reports.map(({ ends }) => ends.map(({ name }) => name)),
    [[id], []],
  );
});

test('health names a failed hook and a stopped service', async () => {
  const waitForTitles = (titles: string) =>
    waitFor(
      titles,
      async () => {
        const { problems } = await get<HealthReport>('/health');
        assert.equal(problems.map(({ title }) => title).join(), titles);
        return true;
      },
      LONG_WAIT,
    );
  await waitForTitles('');
  const hook = path.join(world.stack.hooksDir, 'node-post-acceptance', '20-fail');
  await writeFile(hook, '#!/bin/sh\nexit 1\n', { mode: 0o755 });
  await write.minion('salt', 'new', []);
  await world.stack.sink[Symbol.asyncDispose]();
  await waitForTitles('audit-sink does not answer,The hook 20-fail failed');
});
