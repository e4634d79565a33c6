// Starts one `colonnade start` installation three times. Each test continues from the previous one.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { copyFile, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, test } from 'node:test';
import { derivePublicBridgeKey } from '@colonnade/contracts';
import { connectBridge } from '@colonnade/embedded';
import { getCliPath } from '@colonnade/test-support/bundles';
import { findFreePort } from '@colonnade/test-support/free-port';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { Redis } from 'ioredis';
import { startAsUser } from './start-as-user.ts';

const dir = await tempDir('start');
after(() => dir[Symbol.asyncDispose]());
const resolvePath = (name: string) => path.join(dir.path, name);
const read = async (name: string) => (await readFile(resolvePath(name), 'utf8')).trim();
const start = (args: string[] = [], env = {}) => startAsUser(getCliPath(), dir.path, args, env);
const ADMIN_TOKEN = '.colonnade/data/secrets/admin-token';
const LONG_WAIT = { limitMs: 60_000, everyMs: 1000 };
let redisPort: number;
let addresses: string;

async function waitUntilMasterIsServed(): Promise<void> {
  const login = {
    username: 'master-mine',
    password: await read('mine/redis-password'),
    token: await read('mine/token'),
  };
  const requestPillar = async (bridgeKey?: string) => {
    await using bridge = connectBridge({
      host: '127.0.0.1',
      port: redisPort,
      master: 'mine',
      bridgeKey,
      ...login,
    });
    return await bridge.requestPillar({ minionId: 'web-1', pillarenv: 'auto' });
  };
  const key = derivePublicBridgeKey(await read('.colonnade/data/secrets/bridge-key'), 'bridge-key');
  await waitFor('an answer to the master', async () => (await requestPillar(key)).ok, LONG_WAIT);
  assert.partialDeepStrictEqual(await requestPillar(), { ok: false, error: { code: 'forbidden' } });
}

test('an invalid option is named in the error', () => {
  for (const args of [
    ['--mergers', '17'],
    ['--port', '8o'],
    ['--data='],
    ['--audit-policy', 'no such file'],
    ['--kubeconfig', 'no such file'],
  ]) {
    const { status, stderr } = spawnSync(process.execPath, [getCliPath(), 'start', ...args], {
      cwd: dir.path,
      encoding: 'utf8',
    });
    assert.equal(status, 2);
    assert.ok(stderr.includes(String(args[0]).replace('=', '')), stderr);
  }
});

test('settings reach the services, ignored ones are named, and a new master can request pillars', async () => {
  const settings = {
    METRICS_ANONYMOUS: 'true',
    EVENTS_MAX_MIB: '512',
    LOG_LEVEL: 'warn',
    REDIS_URL: 'redis://127.0.0.1:9',
    STORE_PATH: resolvePath('other'),
  };
  // This process reserves the ports between the starts, so that no other test takes them.
  redisPort = await findFreePort();
  await mkdir(resolvePath('.colonnade/data'), { recursive: true });
  await writeFile(resolvePath('.colonnade/data/redis-port'), String(redisPort));
  for (const part of ['api', 'nats', 'exchange'])
    await writeFile(resolvePath(`.colonnade/data/${part}-port`), String(await findFreePort()));
  await using installation = await start(['--empty'], settings);
  assert.match(installation.output, /ignoring settings .*: REDIS_URL, STORE_PATH$/mu);
  assert.equal((await fetch(`${installation.url}/metrics`)).status, 200);
  const refusal = await fetch(`${installation.url}/whoami`, { headers: { authorization: 'Bearer a.b.c' } });
  assert.match(await refusal.text(), /no OpenID Connect issuer/u);
  await installation.shell('colonnade master create mine --save mine');
  await installation.shell('printf kept | colonnade pillar create pin --base --secret');
  await waitUntilMasterIsServed();
  addresses = await read('.colonnade/data/cli.env');
  await installation.shell(`colonnade service create shop --type order.placed --save shop
    colonnade subscription set shop 'shop:order.*'
    colonnade events publish order.placed '{"total": 42}' --key-file shop/key`);
  assert.match(await installation.shell('colonnade events receive --key-file shop/key'), /"total":42/u);
  assert.match(
    installation.output,
    /^Running: pillar-api, pillar-merger, crypto-kms, audit-sink, hook-runner\.$/mu,
  );
  assert.match(installation.output, /^Not running: tls-rotator.*--kubeconfig FILE/mu);
  await assert.rejects(installation.shell('colonnade tls status'), { code: 6, stderr: /--kubeconfig FILE/u });
});

test('after a restart the master still works, no sample is loaded, and a new bootstrap token is an audited admin', async () => {
  await copyFile(resolvePath(ADMIN_TOKEN), resolvePath('first-token'));
  const id = randomBytes(8).toString('hex');
  await writeFile(resolvePath(ADMIN_TOKEN), `col_${id}_${randomBytes(32).toString('base64url')}\n`);
  // Like a running engine, this client logs in as soon as Redis listens.
  const login = { username: 'master-mine', password: await read('mine/redis-password') };
  const engine = new Redis({
    host: '127.0.0.1',
    port: redisPort,
    ...login,
    retryStrategy: () => 100,
    enableReadyCheck: false,
  });
  const errors = new Set<string>();
  engine.on('error', ({ message }) => errors.add(message));
  await using installation = await start().finally(() => engine.disconnect());
  assert.doesNotMatch([...errors].join(), /WRONGPASS/u);
  assert.equal(installation.redisPort, redisPort);
  assert.equal(await read('.colonnade/data/cli.env'), addresses);
  assert.match(addresses, /COLONNADE_EXCHANGE_URL='nats:/u);
  assert.match(
    await installation.shell('cat .colonnade/data/nats/jetstream/jetstream/*/streams/EVENTS/meta.inf'),
    /"max_bytes":536870912/u,
  );
  await waitUntilMasterIsServed();
  const masters = await waitFor(
    'the new token',
    () => installation.shell('colonnade master list'),
    LONG_WAIT,
  );
  assert.doesNotMatch(masters, /salt-east/u);
  const record = new RegExp(`"name":"${id}".*"subresource":"bootstrap"`, 'u');
  await waitFor(
    'its record',
    async () => record.test(await read('.colonnade/data/audit/audit.log')),
    LONG_WAIT,
  );
  await assert.rejects(
    installation.shell('export COLONNADE_TOKEN_FILE=first-token; colonnade whoami'),
    /unknown, deleted or expired/u,
  );
  await installation.shell('colonnade token create owner --role admin --save owner');
  await installation.shell(`export COLONNADE_TOKEN_FILE=owner/token; colonnade token delete ${id} --yes`);
});

test('a deleted bootstrap token stays deleted, and secrets decrypt without the KEK file', async () => {
  await rm(resolvePath('.colonnade/data/secrets/pillars-kek'));
  await using installation = await start();
  const reveal = 'export COLONNADE_TOKEN_FILE=owner/token; colonnade pillar reveal pin --base';
  assert.match(await installation.shell(reveal), /^kept/u);
  await installation.shell(
    'export COLONNADE_TOKEN_FILE=owner/token; colonnade token create later --role viewer',
  );
  await assert.rejects(installation.shell('colonnade whoami'), /unknown, deleted or expired/u);
});

test('the module for a master replaces an earlier one, and nothing else', async () => {
  const write = (folder: string) =>
    spawnSync(process.execPath, [getCliPath(), 'master', 'module', folder], {
      cwd: dir.path,
      encoding: 'utf8',
    });
  assert.equal(write('module').status, 0);
  await writeFile(resolvePath('module/lib/earlier.py'), '');
  assert.equal(write('module').status, 0);
  await assert.rejects(read('module/lib/earlier.py'));
  await writeFile(resolvePath('module/pillar/own.py'), '');
  for (const folder of ['module', 'mine', 'first-token'])
    assert.match(write(folder).stderr, /contains other files/u);
});

test('the single-file CLI works, and says which commands need the package', () => {
  const bundler = path.join(import.meta.dirname, '..', '..', 'scripts', 'bundle-cli.ts');
  const run = (...args: string[]) => spawnSync(process.execPath, args, { cwd: dir.path, encoding: 'utf8' });
  assert.equal(run(bundler, 'alone/colonnade.cjs').stderr, '');
  assert.equal(run('alone/colonnade.cjs', 'bus', 'creds', '--dir', 'nats').status, 0);
  assert.match(run('alone/colonnade.cjs', 'start').stderr, /needs the whole npm package/u);
});
