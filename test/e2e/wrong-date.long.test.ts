import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import {
  connectBridge,
  createApiClient,
  createMasterRedisUser,
  type MasterCredentials,
  registerMaster,
  type Stack,
  startStack,
} from '@colonnade/embedded';
import { createFaultyHost, type FaultyHost } from '@colonnade/test-support/faulty-host';
import { createHealthClient } from '@colonnade/test-support/health';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, toPlain } from '@colonnade/value';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const LONG_WAIT = { limitMs: 60_000, everyMs: 300 };
const SETTINGS = {
  HISTORY_KEEP_DAYS: '100',
  KMS_KEY_MAX_AGE_S: String(30 * 86_400),
  KMS_KEY_PREPUBLISH_S: '3',
};

const resources = new AsyncDisposableStack();
let dir: string;
let host: FaultyHost;
let stack: Stack;
let master: MasterCredentials;
const pids = new Map<string, string>();

const api = () => createApiClient(stack.api.url, stack.secrets.adminToken);
const health = () => createHealthClient(stack.api.url, stack.secrets.adminToken);
const waitUntil = <T>(description: string, condition: () => T | Promise<T>) =>
  waitFor(description, condition, LONG_WAIT);
const isNow = (time: string): boolean => Math.abs(Date.parse(time) - host.nowMs()) < HOUR_MS;

async function send<T>(method: 'GET' | 'POST', route: string, body?: object): Promise<T> {
  return toPlain((await api().call(method, route, body && fromPlain(body))).value ?? null) as T;
}

const list = async <T>(route: string): Promise<T[]> => (await send<{ items: T[] }>('GET', route)).items;
const countVersions = async (name: string) => (await list(`/pillars/${pids.get(name)}/versions`)).length;
const listGenerations = async () => (await list<{ id: string }>('/generations')).map(({ id }) => id);

async function addRecipe(name: string, recipe: object): Promise<void> {
  const body = { tgt_type: 'root', name, outline: { '!generate': recipe } };
  pids.set(name, (await send<{ pid: string }>('POST', '/pillars', body)).pid);
}

async function receive() {
  const login = { username: master.redisUser, password: master.redisPassword };
  await using bridge = connectBridge({ host: stack.redis.host, port: stack.redis.port, ...master, ...login });
  const reply = await bridge.requestPillar({ minionId: 'web', pillarenv: 'base' });
  assert.ok(reply.ok);
  return toPlain(reply.pillar) as { daily: string; yearly: string; later: string; tls: { cert: string } };
}

async function restart(whileStopped?: () => Promise<void>): Promise<void> {
  await stack?.[Symbol.asyncDispose]();
  await whileStopped?.();
  stack = await startStack({ dir, report() {}, env: { ...host.env, ...SETTINGS } });
}

async function waitForWarning(line: RegExp): Promise<void> {
  await waitUntil(String(line), async () => {
    assert.match(await health().fetchWarningText(), line);
    return true;
  });
}

async function waitForKeyRotation(): Promise<void> {
  await waitUntil('new versions of both keys', async () => {
    const versions = await list<{ kid: string; created_at: string }>('/keys');
    const newVersions = versions.filter((version) => isNow(version.created_at));
    return ['identity', 'pillars'].every((key) => newVersions.some(({ kid }) => kid.startsWith(key)));
  });
}

async function passTime(ms: number): Promise<void> {
  await host.advanceTime(ms);
  const dateMs = host.nowMs();
  await waitUntil('the new date', async () => Date.parse((await health().fetchReport()).at) >= dateMs);
}

before(async () => {
  dir = resources.use(await tempDir('wrong-date')).path;
  host = resources.use(await createFaultyHost(dir, {}));
  await restart();
  resources.defer(() => stack[Symbol.asyncDispose]());
  master = await registerMaster(api(), 'east', []);
  await createMasterRedisUser(stack.redis, master);
  await send('POST', '/authorities', { name: 'internal', hosts: ['east/*'], names: ['shop.example'] });
  await addRecipe('tls', { type: 'certificate', ca: 'internal', names: ['shop.example'] });
  await addRecipe('daily', { type: 'password', every: '1d' });
  await addRecipe('yearly', { type: 'password', every: '365d' });
  await waitUntil('a pillar', receive);
  await waitUntil('a generation', async () => (await listGenerations()).length);
});
after(() => resources.disposeAsync());

test('a jump back is reported, and replaces no password or certificate', async () => {
  const earlier = await receive();
  await host.setClockAhead(-400 * DAY_MS);
  await waitForWarning(/jumped back by 400 days/u);
  // This value proves that the generator has run, and that a key still encrypts.
  await addRecipe('witness', { type: 'password', every: '1h' });
  await passTime(HOUR_MS);
  await waitUntil('a rotation', async () => (await countVersions('witness')) > 1);
  await host.setClockAhead(0);
  await waitForWarning(/jumped ahead by 400 days/u);
  const { daily, yearly, tls } = await waitUntil('a pillar', receive);
  assert.deepEqual({ daily, yearly, tls }, earlier);
});

test('after a jump ahead is corrected, certificates, generations and schedules recover', async () => {
  await host.setClockAhead(400 * DAY_MS);
  await waitUntil('a certificate from the future', async () => (await countVersions('tls')) > 1);
  await waitUntil('a password from the future', async () => (await countVersions('daily')) > 1);
  await waitUntil('a generation from the future', async () => (await listGenerations()).some(isNow));
  await waitForKeyRotation();

  await host.setClockAhead(0);
  await waitUntil('a valid certificate', async () =>
    isNow(new X509Certificate((await receive()).tls.cert).validFrom),
  );
  await waitUntil("a generation with today's date", async () => isNow((await listGenerations())[0] ?? ''));
  await addRecipe('later', { type: 'password', every: '1d' });
  const earlier = await receive();
  await passTime(25 * HOUR_MS);
  await waitUntil('both daily passwords', async () => {
    const { daily, later } = await receive();
    return daily !== earlier.daily && later !== earlier.later;
  });
  assert.equal((await receive()).yearly, earlier.yearly);
  await passTime(30 * DAY_MS);
  await waitForKeyRotation();
  await waitUntil('no warning', async () => !(await health().fetchWarningText()).includes('deleted by age'));
});

test('after a start under a later date, nothing is deleted until the services have run for a day', async () => {
  const stamp = new Date().toISOString().replaceAll(':', '-').replace('Z', '');
  const auditFile = path.join(dir, 'audit', `audit-${stamp}.log.gz`);
  const revocation = path.join(dir, 'kms', 'revoked', 'a'.repeat(16));
  const generation = await waitUntil('a generation', async () => (await listGenerations()).find(isNow));
  const versions = `/pillars/${pids.get('daily')}/versions`;
  const [first] = await list<{ clock: number }>(versions);
  const findRetained = async () => ({
    auditFile: existsSync(auditFile),
    generation: (await listGenerations()).includes(generation),
    version: (await api().send('GET', `${versions}/${first?.clock}`)).status === 200,
  });
  await restart(async () => {
    await writeFile(auditFile, gzipSync(''));
    const until_s = Math.round((host.nowMs() + DAY_MS) / 1000);
    await writeFile(revocation, JSON.stringify({ until_s }), { mode: 0o600 });
    await host.advanceTime(400 * DAY_MS);
  });
  const allServices = 'audit-sink, crypto-kms, hook-runner, pillar-api';
  await waitForWarning(new RegExp(`400 days later.*${allServices}.*24 hours`, 'u'));
  await passTime(13 * HOUR_MS);
  await waitForWarning(new RegExp(`${allServices}.*11 hours`, 'u'));
  await restart();
  await waitForWarning(new RegExp(`${allServices}.*11 hours`, 'u'));
  assert.deepEqual(await waitUntil('an answer', findRetained), {
    auditFile: true,
    generation: true,
    version: true,
  });
  assert.ok(existsSync(revocation));

  await passTime(12 * HOUR_MS);
  await waitUntil('the deletions', async () => !Object.values(await findRetained()).includes(true));
  await waitUntil('no warning', async () => !(await health().fetchWarningText()).includes('deleted by age'));
});
