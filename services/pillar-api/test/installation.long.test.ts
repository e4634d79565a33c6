import assert from 'node:assert/strict';
import { rename } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import type { HealthReport } from '@colonnade/contracts';
import { createApiClient } from '@colonnade/embedded';
import { eventually } from '@colonnade/test-support/eventually';
import { sendPlain, startApiWorld, toPlainBody } from '@colonnade/test-support/pillar-api/harness';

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

  await restartOnNewStore();
  assert.match((await eventually('the lost store', findProblem)).title, /store is empty/u);
  await importExport('?dry_run=true');
  assert.equal(await writeSecret('second'), 'installation_mismatch');
  await importExport();
  assert.equal(await writeSecret('second'), 201);
  assert.equal((await readHealth()).installation_id, id);

  await world.kms.kill('SIGTERM');
  await rename(path.join(world.dir, 'kms'), path.join(world.dir, 'kms-away'));
  await world.kms.restart();
  assert.equal(await writeSecret('third'), 'installation_mismatch');
  const { detail } = await eventually('the lost keyring', async () =>
    (await readHealth()).problems.find(({ title }) => title.includes('keyring is lost')),
  );
  await restartOnNewStore({ START_OVER: /START_OVER=(\w+)/u.exec(detail)?.[1] });
  await eventually('the new ID', async () => (await readHealth()).installation_id !== id);
  assert.equal(await writeSecret('third'), 201);
  assert.equal(await findProblem(), undefined);
});
