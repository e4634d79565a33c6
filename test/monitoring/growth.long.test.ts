import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, test } from 'node:test';
import { createFaultyHost } from '@colonnade/test-support/faulty-host';
import { createHealthClient } from '@colonnade/test-support/health';
import {
  IF_ABSENT,
  type JsonRow,
  propose,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { getLogFileNames, getNextRotationStamp } from '../../packages/audit-log/src/files.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const RETENTION_ENV = { TASKS_KEEP_DAYS: '2', TOKENS_KEEP_DAYS: '2', PENDING_MINIONS_KEEP_DAYS: '2' };

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const host = resources.use(await createFaultyHost(resources.use(await tempDir('growth')).path, {}));
const world = resources.use(
  await startTestStack({ env: { ...host.env, ...RETENTION_ENV, REQUEST_BUDGET_MS: '30000' } }),
);
const { stack } = world;
const admin = { token: stack.secrets.adminToken, url: stack.api.url };
const { fetchReport, fetchProblemText, fetchWarningText } = createHealthClient(admin.url, admin.token);
await world.addMaster('lab');
await createEstateWriter(world.api).collection('web');
await createEstateWriter(world.api).minion('lab', 'web-1', ['web']);
await sendOk(admin, 'POST /tasks/templates', { id: 'deploy', name: 'Deploy', schema: { type: 'object' } });

const waitUntilPasses = (description: string, assertion: () => Promise<unknown>) =>
  waitFor(description, () => assertion().then(() => true), { limitMs: 60_000, everyMs: 250 });
const list = async (route: string, field = 'id') =>
  ((await sendOk(admin, `GET ${route}`)).items as JsonRow[]).map((row) => row[field]).sort();
const isInKms = ({ id }: JsonRow) => existsSync(path.join(stack.dir, 'kms', 'readers', `${id}.json`));
const createToken = async (sub: string, expires_in_s = 3600) => {
  const { id, token } = await sendOk(admin, 'POST /tokens', { sub, roles: ['admin'], expires_in_s });
  return { id, token, url: admin.url };
};

async function createTask(overrides = {}): Promise<unknown> {
  const pillars = [{ name: 'password', value: 'correct horse', is_secret: true }];
  return (
    await sendOk(admin, 'POST /tasks', { tpl_id: 'deploy', collections: ['web'], pillars, ...overrides })
  ).id;
}

async function advanceTime(ms: number): Promise<void> {
  await host.advanceTime(ms);
  await waitUntilPasses('the new date', async () => {
    assert.ok(host.nowMs() - Date.parse((await fetchReport()).at) < HOUR_MS);
    await sendOk(admin, 'GET /keys');
  });
}

/** A round that the passing time cuts short is repeated only after another hour. */
const waitForSweep = (assertion: () => Promise<void>) =>
  waitUntilPasses('the sweep', () =>
    assertion().catch(async (error: unknown) => {
      await advanceTime(1.1 * HOUR_MS);
      throw error;
    }),
  );

test('a service that runs out of enrollments is a warning, which names one to delete', async () => {
  await sendOk(admin, 'POST /services', { id: 'shop', types: [] });
  const enroll = () => sendOk(admin, 'POST /services/shop/enrolments');
  const first = await enroll();
  await sendOk({ ...admin, token: first.token }, 'POST /identity/enrol');
  for (let count = 1; count < 13; count++) await enroll();
  const warning = new RegExp(`shop has 13 of its 16 enrollments.*service unenrol shop ${first.id}`, 'u');
  await waitUntilPasses('the warning', async () => assert.match(await fetchWarningText(), warning));
  await sendOk(admin, `DELETE /services/shop/enrolments/${first.id}`);
  assert.doesNotMatch(await fetchWarningText(), /enrollments/u);
});

test('an audit log that will not reach its configured age is a warning', async () => {
  for (let days = 1; days <= 10; days++)
    await writeFile(
      getLogFileNames(stack.auditLog).getRotatedPath(getNextRotationStamp([], host.nowMs() - days * DAY_MS)),
      '',
    );
  const warning = /about 11\d days instead of 366.*AUDIT_LOG_MAXBACKUP to \d{3}/u;
  await waitUntilPasses('the warning', async () => assert.match(await fetchWarningText(), warning));
  assert.doesNotMatch(await fetchProblemText(), /AUDIT_LOG_MAXBACKUP/u);
});

test('retention waits until a new date has held for a day', async () => {
  const task = await createTask({ expires_in_s: 3600 });
  const token = await createToken('early');
  await host.setClockAhead(30 * DAY_MS);
  for (let round = 0; round < 2; round++) await advanceTime(2 * HOUR_MS);
  const find = async () => [
    (await list('/tasks')).includes(task),
    (await list('/tokens')).includes(token.id),
    isInKms(token),
  ];
  assert.deepEqual(await find(), [true, true, true]);
  await advanceTime(DAY_MS);
  await waitForSweep(async () => assert.deepEqual(await find(), [false, false, false]));
});

test('retention deletes old tasks, tokens and pending minions, and keeps whatever is still needed', async () => {
  const endedTask = await createTask();
  const liveTask = await createTask();
  const recent = await createTask({ expires_in_s: 3 * 86_400 - 3600 });
  await sendOk(admin, `POST /tasks/${endedTask}/state`, { state: 'succeeded' });
  const idle = await createToken('idle');
  const valid = await createToken('valid', 30 * 86_400);
  const presented = await createToken('presented');
  await sendOk(await createToken('maker'), 'POST /tokens', { sub: 'made', roles: ['viewer'] });
  await propose(await createToken('author'), 'web');
  for (const id of ['web-1', 'stranger'])
    await sendOk(admin, 'POST /inventories', { master: 'lab', minion_id: id, hostname: id });
  await sendOk(admin, 'PUT /protections/web', { collection: 'web', approvers: ['valid'] }, IF_ABSENT);

  for (let round = 0; round < 2; round++) {
    await advanceTime(1.5 * DAY_MS);
    assert.equal((await sendAs(presented, 'GET /whoami')).status, 401);
  }
  await waitForSweep(async () => {
    assert.deepEqual(await list('/tasks'), [liveTask, recent].sort());
    const users = ['author', 'bootstrap-admin', 'made', 'maker', 'presented', 'valid'];
    assert.deepEqual(await list('/tokens', 'sub'), users);
    assert.deepEqual([idle, valid].map(isInKms), [false, true]);
    assert.deepEqual(await list('/inventories', 'minion_id'), ['web-1']);
  });
  const record = new RegExp(`^(?=.*"verb":"delete").*/tasks/${endedTask}`, 'mu');
  await waitFor('the audit record', async () => record.test(await readFile(stack.auditLog, 'utf8')));
});
