import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { EVENTS_STREAM } from '@colonnade/contracts';
import { openSqliteReader, openSqliteStore } from '@colonnade/estate-store';
import {
  type ApiWorld,
  assertProblem,
  readAuditRecords,
  readStream,
  requireEtag,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { waitFor } from '@colonnade/test-support/wait-for';

type Version = { name: string; version: number; kid: string; state: string; values: number; opens: boolean };
type RewrapView = {
  state: string;
  left: number;
  run: { by: string; rewrapped: number; failed: number } | null;
};

let world: ApiWorld;
before(async () => {
  world = await startApiWorld({
    env: { REWRAP_RUN_MS: '0' },
    kmsEnv: { KMS_KEY_PREPUBLISH_S: '1', KMS_KEY_UNDO_S: '3600' },
  });
});
after(() => world[Symbol.asyncDispose]());

const get = async (url: string) => toPlainBody(await world.admin.call('GET', url));
const post = (url: string, body?: object) => sendPlain(world.admin, 'POST', url, body);
const fetchVersions = async () =>
  ((await get('/keys')).items as Version[]).filter(({ name }) => name === 'pillars');
const fetchRewrapView = async () => (await get('/keys/pillars/rewrap')) as RewrapView;
const createSecret = async (name: string, value: unknown, target: object = { tgt_type: 'root' }) => {
  const response = await post('/pillars', { ...target, name, value, is_secret: true });
  assert.equal(response.status, 201, JSON.stringify(toPlainBody(response)));
  return { pid: String(toPlainBody(response).pid), etag: requireEtag(response) };
};
const reveal = async (pid: string) =>
  toPlainBody(await world.admin.call('POST', `/pillars/${pid}/reveal`)).value;

/** Creates the next key version and waits until it is used for encryption. */
async function rotate(): Promise<string> {
  const { kid } = toPlainBody(await world.admin.call('POST', '/keys/pillars/rotate')) as { kid: string };
  return waitFor('the next version to seal', async () =>
    (await fetchVersions()).some((version) => version.kid === kid && version.state === 'active')
      ? kid
      : undefined,
  );
}

async function rewrap(): Promise<RewrapView> {
  assert.equal((await post('/keys/pillars/rewrap')).status, 202);
  return waitFor('the rewrap to end', async () => {
    const view = await fetchRewrapView();
    return view.state === 'idle' ? view : undefined;
  });
}

/** Dumps the stored pillars, their histories and the clock, without the fields that a rewrap changes. */
async function dumpStore(): Promise<string> {
  await using store = await openSqliteStore({ path: world.storePath });
  const firstPage = { after: undefined, limit: 500 };
  const tgtTypes = ['root', 'collection', 'minion', 'task_tpl', 'task'] as const;
  const { rows } = await store.listPillars({ tgtTypes }, firstPage);
  const histories = await Promise.all(rows.map(({ pid }) => store.listVersions(pid)));
  const { clock } = await store.snapshot({
    since: undefined,
    scopes: [],
    collections: false,
    masters: [],
    minions: [],
  });
  const bigintReplacer = (_key: string, value: unknown) =>
    typeof value === 'bigint' ? String(value) : value;
  return JSON.stringify({ rows, histories, clock }, bigintReplacer).replaceAll(
    /"(?:kid|dek_wrap_nonce_b64|dek_wrapped_b64)":"[^"]*"/gu,
    '',
  );
}

const secretsByName = new Map<string, { pid: string; etag: string }>();

test('values of every kind are counted under their key, and a rewrap changes nothing else', async () => {
  const { admin } = world;
  await post('/collections', { id: 'c1', name: 'c1' });
  await post('/masters', { id: 'm1' });
  await sendPlain(
    admin,
    'PUT',
    '/masters/m1/minions/web-1',
    { collections: ['c1'] },
    { 'if-none-match': '*' },
  );
  secretsByName.set('root', await createSecret('root', 'of root'));
  secretsByName.set(
    'collection',
    await createSecret('coll', 'of a collection', { tgt_type: 'collection', collection_id: 'c1' }),
  );
  const minion = { tgt_type: 'minion', master: 'm1', minion_id: 'web-1' };
  secretsByName.set('minion', await createSecret('minion', 'of a minion', minion));
  const deletedSecret = await createSecret('gone', 'of a deleted one');
  await admin.call('DELETE', `/pillars/${deletedSecret.pid}`, undefined, { 'if-match': deletedSecret.etag });
  const replacedSecret = await createSecret('twice', 'before');
  const replacement = await sendPlain(
    admin,
    'POST',
    `/pillars/${replacedSecret.pid}/replace`,
    { value: 'after' },
    { 'if-match': replacedSecret.etag },
  );
  secretsByName.set('twice', { pid: replacedSecret.pid, etag: requireEtag(replacement) });
  const [first] = await fetchVersions();
  // 4 pillars, their 4 + 1 versions, and 2 versions of the deleted pillar.
  assert.deepEqual([first?.state, first?.values], ['active', 11]);
  const kid = await rotate();
  assert.equal((await fetchRewrapView()).left, 11);

  const before = await dumpStore();
  const result = await rewrap();
  assert.deepEqual(
    [result.left, result.run?.rewrapped, result.run?.failed, result.run?.by],
    [0, 6, 0, 'bootstrap-admin'],
  );
  assert.deepEqual(
    (await fetchVersions()).map(({ state, values }) => [state, values]),
    [
      ['retired', 0],
      ['active', 11],
    ],
  );
  assert.equal(await dumpStore(), before);
  for (const { pid, etag } of secretsByName.values())
    assert.equal(requireEtag(await admin.call('GET', `/pillars/${pid}`)), etag);
  assert.equal(await reveal(secretsByName.get('twice')?.pid ?? ''), 'after');
  assert.equal(await reveal(secretsByName.get('minion')?.pid ?? ''), 'of a minion');
  // The history is rewrapped too, so a replaced value can be restored.
  const { items } = (await get(`/pillars/${replacedSecret.pid}/versions`)) as { items: { clock: number }[] };
  const ticks = items.map(({ clock }) => clock).sort((a, b) => a - b);
  const headers = { 'if-match': secretsByName.get('twice')?.etag ?? '' };
  await sendPlain(admin, 'POST', `/pillars/${replacedSecret.pid}/restore`, { tick: ticks[0] }, headers);
  assert.equal(await reveal(replacedSecret.pid), 'before');
  const readEvents = async () =>
    (await readStream(world.bus, EVENTS_STREAM)).filter(({ subject }) => subject.includes('.pillar.'));
  // Events arrive in the order of the writes, so any rewrap events would come before the event for this pillar.
  await post('/pillars', { tgt_type: 'root', name: 'last', value: 1 });
  const countCreated = async () =>
    (await readEvents()).filter(({ subject }) => subject.endsWith('.created')).length;
  await waitFor('the event of the last one', async () => (await countCreated()) === 6);
  // Six were created, one deleted, and one replaced and then restored.
  assert.equal((await readEvents()).length, 9);
  const record = (await readAuditRecords(world.bus)).find(({ verb }) => verb === 'rewrap');
  assert.equal(record?.annotations?.['colonnade/kid'], kid);
  assert.equal(record?.annotations?.['colonnade/rewrapped'], '6');
});

test('a key version can be barred, destroyed or reinstated only if no data would be lost', async () => {
  const postKeyAction = (action: string, version: number) => post(`/keys/pillars/${action}`, { version });
  assertProblem(await postKeyAction('destroy', 1), 409, 'conflict');
  assertProblem(await postKeyAction('min-version', 3), 404, 'not_found');
  assertProblem(await postKeyAction('destroy', 9), 404, 'not_found');
  assertProblem(await post('/keys/other/min-version', { version: 1 }), 404, 'not_found');
  assertProblem(await post('/keys/pillars/min-version', { version: 0 }), 422, 'unprocessable');
  await rotate();
  // The values are now encrypted under version 2.
  assertProblem(await postKeyAction('min-version', 3), 409, 'conflict');
  assert.deepEqual(
    (await fetchVersions()).map(({ opens }) => opens),
    [true, true, true],
  );
  assert.equal((await postKeyAction('min-version', 2)).status, 200);
  assert.deepEqual(
    (await fetchVersions()).map(({ opens }) => opens),
    [false, true, true],
  );
  assertProblem(await postKeyAction('destroy', 2), 409, 'conflict');
  const destroyed = await postKeyAction('destroy', 1);
  assert.equal(destroyed.status, 200, JSON.stringify(toPlainBody(destroyed)));
  assert.equal(toPlainBody(destroyed).state, 'destroyed');
  assert.match(String(toPlainBody(destroyed).erased_after), /^\d{4}-/u);
  assertProblem(await postKeyAction('destroy', 1), 409, 'conflict');
  assert.equal(toPlainBody(await postKeyAction('undestroy', 1)).state, 'retired');
  assertProblem(await postKeyAction('undestroy', 1), 409, 'conflict');
  assert.equal((await postKeyAction('min-version', 1)).status, 200);
  assert.deepEqual(
    (await fetchVersions()).map(({ opens }) => opens),
    [true, true, true],
  );
  assert.equal((await rewrap()).left, 0);
  assert.equal(await reveal(secretsByName.get('root')?.pid ?? ''), 'of root');
  const verbs = (await readAuditRecords(world.bus)).map(({ objectRef }) => objectRef?.subresource);
  for (const action of ['min-version', 'destroy', 'undestroy']) assert.ok(verbs.includes(action), action);
});

test('a value that cannot be decrypted is counted and skipped, and the rest are rewrapped', async () => {
  const { pid } = await createSecret('broken', 'x');
  await rotate();
  {
    await using store = await openSqliteStore({ path: world.storePath });
    const value = (await store.getPillar(pid))?.value as { $enc: object };
    const corrupted = { $enc: { ...value.$enc, dek_wrapped_b64: 'A'.repeat(64) } };
    assert.equal(await store.swapSealed([{ pid, from: value as never, to: corrupted as never }]), 1);
  }
  const result = await rewrap();
  assert.deepEqual([result.left, result.run?.failed], [2, 2]);
  const purged = await sendPlain(world.admin, 'POST', `/pillars/${pid}/purge`, undefined, {
    'if-match': '*',
  });
  assert.ok(purged.status < 300);
});

test('a killed rewrap is finished by another process', async () => {
  // More values than one step can handle.
  for (let i = 0; i < 130; i += 1) await createSecret(`many-${i}`, i);
  await rotate();
  const { left } = await fetchRewrapView();
  assert.ok(left >= 260);
  const slowApi = await world.startApi({ REWRAP_PER_SECOND: '5', REWRAP_RUN_MS: '500' });
  await world.api.kill('SIGKILL');
  await using reader = await openSqliteReader({ path: world.storePath });
  await waitFor('a part to be rewrapped', async () => {
    const { scopes } = await reader.snapshot({
      since: undefined,
      scopes: ['base'],
      collections: false,
      masters: [],
      minions: [],
    });
    const kids = (scopes.get('base') ?? []).map(
      ({ value }) => (value as { $enc?: { kid: string } }).$enc?.kid,
    );
    return new Set(kids.filter((kid) => kid !== undefined)).size > 1 ? true : undefined;
  });
  await slowApi.kill('SIGKILL');
  await using _next = await world.startApi({ REWRAP_RUN_MS: '500' });
  await using store = await openSqliteStore({ path: world.storePath });
  const usageByKid = await waitFor(
    'nothing to be left',
    async () => {
      const counts = await store.countKeyUse();
      return [...counts.values()].filter((count) => count > 2).length === 1 ? counts : undefined;
    },
    { limitMs: 60_000 },
  );
  assert.ok([...usageByKid.values()].some((count) => count >= 260));
});
