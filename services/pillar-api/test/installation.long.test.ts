import assert from 'node:assert/strict';
import { cp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import {
  EVENTS_STREAM,
  estateGetIncarnation,
  estateRecordRequestOutcomes,
  eventSubject,
  type HealthReport,
  OPERATIONS,
  startCall,
  TASK_STATES_STREAM,
} from '@colonnade/contracts';
import { type ApiClient, createApiClient } from '@colonnade/embedded';
import { eventually } from '@colonnade/test-support/eventually';
import { createHealthClient } from '@colonnade/test-support/health';
import { sendPlain, startApiWorld, toPlainBody } from '@colonnade/test-support/pillar-api/harness';
import { soakTest } from '@colonnade/test-support/soak-test';
import { inProcess } from './in-process.ts';

const MISMATCH = 'installation_mismatch';

/** @returns the reason for a refusal, or else the status */
async function attempt(client: ApiClient, method: string, url: string, body?: unknown) {
  const response = await sendPlain(client, method, url, body, method === 'DELETE' ? { 'if-match': '*' } : {});
  return (response.status >= 400 && toPlainBody(response).reason) || response.status;
}

test('a lost store refuses every write but the import of a whole export', async () => {
  await using world = await startApiWorld({ start: inProcess });
  const pillar = { tgt_type: 'root', name: 'motd', value: 'hello' };
  assert.equal(await attempt(world.admin, 'POST', '/pillars', pillar), 201);
  await eventually(
    'the ID',
    async () => toPlainBody(await world.admin.call('GET', '/health')).installation_id,
  );
  const exported = await (await world.admin.stream('GET', '/export?format=json')).text();
  const { url } = await world.startApi({ STORE_PATH: path.join(world.dir, 'new.sqlite') });
  const admin = createApiClient(url, world.adminToken);
  const headers = { authorization: `Bearer ${world.adminToken}`, 'content-type': 'application/x-ndjson' };
  const send = async (route: string, body: string) =>
    (await fetch(new URL(route, url), { method: 'POST', headers, body })).text();
  const readClock = async () => (await admin.stream('GET', '/changes?once=true')).text();
  const clock = await readClock();

  assert.equal(await attempt(admin, 'POST', '/pillars', pillar), MISMATCH);
  assert.match(
    await send('/import', JSON.stringify({ kind: 'pillar', ...pillar })),
    /installation_mismatch/u,
  );
  assert.match(await send('/estate-files/apply', '{}'), /installation_mismatch/u);
  const unguarded: string[] = [];
  for (const { name, method, path: route, accepts } of OPERATIONS) {
    if (method === 'GET' || accepts !== undefined) continue;
    const outcome = await attempt(admin, method, route.replaceAll(/:\w+/gu, 'x'));
    // An admin may not call a workload's operations.
    if (outcome !== MISMATCH && !/^(?:needs_right|403)$/u.test(String(outcome))) unguarded.push(name);
  }
  assert.deepEqual(
    unguarded.filter(
      (name) => !/sign-in|preview|plan|reveal|list|search|webhook-secret$|identity\/token/u.test(name),
    ),
    [],
  );
  assert.equal(await attempt(admin, 'POST', '/pillars/search', {}), 200);
  assert.equal(await readClock(), clock);

  assert.match(await send('/import', exported), /"dry_run":false/u);
  assert.equal(await attempt(admin, 'POST', '/pillars', { ...pillar, name: 'later' }), 201);
});

test('a stand-in keyring takes no credentials, even if it has the right KEK', async () => {
  await using world = await startApiWorld();
  const { admin, kms } = world;
  const createToken = (role: string) => attempt(admin, 'POST', '/tokens', { sub: role, roles: [role] });
  const reader = await world.createToken(['secret-reader']);
  await admin.call('POST', '/services', { id: 'shop', types: [] });
  await admin.call('POST', '/services/shop/enrolments', {});
  await eventually('the ID', async () => toPlainBody(await admin.call('GET', '/health')).installation_id);
  const folder = path.join(world.dir, 'kms');
  await kms.kill('SIGTERM');
  await rename(folder, `${folder}-away`);
  await kms.restart();

  const changeCredentials = async () => [
    await createToken('secret-reader'),
    await attempt(admin, 'DELETE', `/tokens/${reader.id}`),
    await attempt(admin, 'DELETE', '/services/shop'),
    await attempt(admin, 'POST', '/masters', { id: 'east' }),
  ];
  assert.deepEqual(await changeCredentials(), [MISMATCH, MISMATCH, MISMATCH, MISMATCH]);
  assert.equal(await createToken('viewer'), 201, "crypto-kms never learns of a viewer's token");
  assert.equal(await attempt(admin, 'POST', '/collections', { id: 'web', name: 'Web' }), 201);
  const { origin } = new URL(world.api.url);
  const signIn = await admin.call('POST', '/console/cookie', undefined, {
    origin,
    'colonnade-console': origin,
  });
  const [, token = ''] = /=([^;]+)/u.exec(signIn.headers.get('set-cookie') ?? '') ?? [];
  assert.equal(await attempt(createApiClient(origin, token), 'DELETE', '/sign-in'), 204);

  await kms.kill('SIGTERM');
  await rm(folder, { recursive: true });
  await rename(`${folder}-away`, folder);
  await kms.restart();
  assert.deepEqual(await changeCredentials(), [201, 204, 204, 201]);
});

test('an import replaces a lost store, and START_OVER a lost keyring', async () => {
  await using world = await startApiWorld();
  let { api, admin } = world;
  const restartOnNewStore = async (env = {}) => {
    await api.kill('SIGTERM');
    api = await world.startApi({ STORE_PATH: path.join(world.dir, 'new.sqlite'), ...env });
    admin = createApiClient(api.url, world.adminToken);
  };
  const writeSecret = async (name: string) => {
    const response = await sendPlain(admin, 'POST', '/pillars', {
      tgt_type: 'root',
      name,
      value: name,
      is_secret: true,
    });
    return toPlainBody(response).reason ?? response.status;
  };
  const readHealth = async () => toPlainBody(await admin.call('GET', '/health')) as HealthReport;
  const findProblem = async () => (await readHealth()).problems.find(({ check }) => check === 'installation');
  const headers = { authorization: `Bearer ${world.adminToken}`, 'content-type': 'application/x-ndjson' };

  assert.equal(await writeSecret('first'), 201);
  const id = await eventually('the ID', async () => (await readHealth()).installation_id);
  const body = await (await fetch(new URL('/export?format=json&secrets=omit', api.url), { headers })).text();
  const importExport = async (query = '') =>
    assert.equal(
      (await fetch(new URL(`/import${query}`, api.url), { method: 'POST', headers, body })).status,
      200,
    );

  const merger = await world.bus.connectAs('pillar-merger');
  assert.ok((await merger.request(estateGetIncarnation, {}, startCall(30_000))).incarnation);

  await restartOnNewStore({ START_OVER: 'typo' });
  assert.match((await eventually('the lost store', findProblem)).title, /store is empty/u);
  await eventually('the wrong code', async () =>
    (await findProblem())?.detail.includes('not the one for this loss'),
  );
  await importExport('?dry_run=true');
  assert.equal(await writeSecret('second'), 'installation_mismatch');
  const report = () =>
    merger.request(estateRecordRequestOutcomes, { outcomes: [], served: [] }, startCall(30_000));
  await assert.rejects(report(), { code: 'unavailable', reason: MISMATCH });
  await importExport();
  await report();
  assert.equal(await writeSecret('second'), 201);
  assert.equal((await readHealth()).installation_id, id);

  await world.kms.kill('SIGTERM');
  await rename(path.join(world.dir, 'kms'), path.join(world.dir, 'kms-away'));
  await world.kms.restart();
  assert.equal(await writeSecret('same-kek'), 201);
  assert.equal(
    toPlainBody(await sendPlain(admin, 'POST', '/keys/pillars/rotate')).reason,
    'installation_mismatch',
  );
  const { detail } = await eventually('the lost keyring', async () =>
    (await readHealth()).problems.find(({ title }) => title.includes('keyring is lost')),
  );
  assert.match(detail, /^Secrets still work/u);
  await restartOnNewStore({ START_OVER: /START_OVER=(\w+)/u.exec(detail)?.[1] });
  await eventually('the new ID', async () => (await readHealth()).installation_id !== id);
  assert.equal(await writeSecret('third'), 201);
  assert.equal(await findProblem(), undefined);
});

for (const key of ['pillars', 'identity'])
  test(`an outdated keyring keeps a version of ${key} whose destruction was undone, but erases the others`, async () => {
    const kmsEnv = { PILLARS_KEK_B64: '', KMS_KEY_PREPUBLISH_S: '1' };
    await using world = await startApiWorld({ kmsEnv });
    const post = (action: string, version?: number) =>
      attempt(world.admin, 'POST', `/keys/${key}/${action}`, version && { version });
    for (const version of [2, 3]) {
      assert.equal(await post('rotate'), 201);
      await eventually('the new version', async () => (await post('min-version', version)) === 200);
    }
    const folder = path.join(world.dir, 'kms');
    const snapshot = path.join(world.dir, 'snapshot');
    for (const version of [1, 2]) assert.equal(await post('destroy', version), 200);
    await world.kms.kill('SIGTERM');
    await cp(folder, snapshot, { recursive: true });
    await world.kms.restart();
    assert.equal(await post('undestroy', 1), 200);
    const reader = await world.bus.connectAs('hook-runner');
    await eventually(
      'the mark',
      async () => (await reader.readInstallationMark())?.undone_destructions_ms?.length,
    );

    await world.kms.kill('SIGTERM');
    // Like a disk snapshot, this keeps the folder's age. A new folder would restart the undo period.
    await rm(path.join(folder, 'keyring'), { recursive: true });
    await cp(snapshot, folder, { recursive: true });
    // A week passes.
    const changes = path.join(folder, `keyring/${key}.changes`);
    for (const name of await readdir(changes)) {
      const text = await readFile(path.join(changes, name), 'utf8');
      await writeFile(path.join(changes, name), text.replace(/(?<="erase_after_ms":)\d+/u, '1'));
    }
    await world.kms.restart();
    const isErased = async (version: number) =>
      (await readFile(path.join(folder, `keyring/${key}/v00000${version}.json`), 'utf8')).includes(
        '"sealed":null',
      );
    // Versions are erased in order.
    await eventually('the erasure', () => isErased(2));
    assert.equal(await isErased(1), false);
    assert.equal(await post('undestroy', 1), 200);
  });

test('after START_OVER, health lists unreadable secrets until they are replaced or deleted', async () => {
  await using world = await startApiWorld({ kmsEnv: { PILLARS_KEK_B64: '' } });
  let { api } = world;
  const waitForProblem = (pattern: RegExp) =>
    eventually(
      String(pattern),
      async () => pattern.exec(await createHealthClient(api.url, world.adminToken).fetchProblemText())?.[0],
    );
  const write = async (name: string) =>
    toPlainBody(
      await sendPlain(world.admin, 'POST', '/pillars', {
        tgt_type: 'root',
        name,
        value: 'x',
        is_secret: true,
      }),
    );
  const first = await write('first');
  const second = await write('second');
  await world.admin.call('POST', '/keys/pillars/rotate');
  const reader = await world.bus.connectAs('hook-runner');
  const hasNewKey = async () => (await reader.readInstallationMark())?.key?.kid === 'pillars-v2';
  await eventually('the streams to name the new key', hasNewKey);

  await world.kms.kill('SIGTERM');
  await rm(path.join(world.dir, 'kms'), { recursive: true });
  await world.kms.restart();
  const code = await waitForProblem(/(?<=START_OVER=)\w+/u);
  await eventually('the streams to still name the lost key', hasNewKey);
  await api.kill('SIGTERM');
  api = await world.startApi({ START_OVER: code });
  await waitForProblem(/2 secrets cannot be decrypted.*first/u);

  const admin = createApiClient(api.url, world.adminToken);
  await admin.call('POST', `/pillars/${first.pid}/replace`, { value: 'new' }, { 'if-match': '*' });
  await waitForProblem(/1 secret cannot be decrypted.*second/u);
  await admin.call('DELETE', `/pillars/${second.pid}`, undefined, { 'if-match': '*' });
  const health = createHealthClient(api.url, world.adminToken);
  await eventually(
    'the problem to clear',
    async () => !/be decrypted/u.test(await health.fetchProblemText()),
  );
});

for (const isStoreLost of [false, true])
  soakTest(
    `the keyring returns ${isStoreLost ? 'with the store ' : ''}after it was missing during the upgrade`,
    async () => {
      await using world = await startApiWorld({ kmsEnv: { PILLARS_KEK_B64: '' } });
      const { kms, api, admin } = world;
      const reader = await world.bus.connectAs('hook-runner');
      const readId = async () => (await reader.readInstallationMark())?.installation;
      const write = async (name: string, is_secret: boolean) =>
        (await sendPlain(admin, 'POST', '/pillars', { tgt_type: 'root', name, value: name, is_secret }))
          .status;
      const folder = path.join(world.dir, 'kms');
      assert.equal(await write('before', isStoreLost), 201);
      const id = await eventually('the ID', readId);

      const events = await world.bus.connectAs('pillar-api');
      const range = { from: { afterSeq: 0 }, limit: 1, subject: eventSubject('pillar.created') };
      await eventually('the event', async () => (await events.readStream(EVENTS_STREAM, range))[0]);

      // Without its marks, the data is what 0.6.0 leaves.
      await api.kill('SIGTERM');
      await kms.kill('SIGTERM');
      await rm(path.join(folder, 'installation.json'), { force: true });
      const db = new DatabaseSync(world.storePath);
      db.exec("DELETE FROM metadata WHERE name = 'installation'");
      db.close();
      await (await world.bus.connectObserver()).request(`$JS.API.STREAM.PURGE.${TASK_STATES_STREAM}`, '', {
        timeout: 30_000,
      });
      assert.equal(await readId(), undefined);

      await rename(folder, `${folder}-away`);
      await kms.restart();
      const standIn = await world.startApi(
        isStoreLost ? { STORE_PATH: path.join(world.dir, 'new.sqlite') } : {},
      );
      if (isStoreLost) {
        const health = createHealthClient(standIn.url, world.adminToken);
        await eventually('the lost store', async () =>
          /store is empty/u.test(await health.fetchProblemText()),
        );
        assert.equal(await readId(), undefined);
      } else assert.notEqual(await eventually("the stand-in's ID", readId), id);
      await standIn.kill('SIGTERM');
      await kms.kill('SIGTERM');

      await rm(folder, { recursive: true });
      await rename(`${folder}-away`, folder);
      await kms.restart();
      await api.restart();
      await eventually('the real ID', async () => (await readId()) === id);
      assert.equal(await write('after', true), 201);
    },
  );
