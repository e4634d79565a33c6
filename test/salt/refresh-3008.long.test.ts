import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { readdir, readFile, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { createApiClient } from '@colonnade/embedded';
import { readSaltLogs, type Salt, startSalt } from '@colonnade/test-support/salt';
import { enrollMaster } from '@colonnade/test-support/shared-files';
import { soakTest } from '@colonnade/test-support/soak-test';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitForVetoHook } from '@colonnade/test-support/veto-hook';
import { waitFor } from '@colonnade/test-support/wait-for';
import { stringifyOrdered } from '@colonnade/value';
import { findSaltSkipReason } from './full-stack.ts';
import { createLookupSecret } from './lookup-secrets.ts';
import { checkSync, checkSyncWithoutMaster } from './sync.ts';

const MASTER = 'm1';
const WEB = 'web-1';
const DB = 'db-1';

/** A pillar file for both minions, which shows whether a minion has refreshed its pillar. */
const buildMarkerFile = (text: string) => `witness: ${text}\n`;

describe('the engines of a sealed master with an identity refresh pillars and deliver tokens', {
  skip: await findSaltSkipReason(),
  timeout: 1_200_000,
}, () => {
  let world: TestStack;
  let estate: ReturnType<typeof createEstateWriter>;
  let salt: Salt;
  let motd: string;
  let folder: string;
  before(async () => {
    world = await startTestStack({ env: { GENERATION_DEBOUNCE_MS: '50', HOOKS_GRACE_MS: '100' } });
    estate = createEstateWriter(world.api);
    const { redis, secrets } = world.stack;
    const { redisUser, redisPassword } = await world.addMaster(MASTER);
    for (const id of [WEB, DB]) await estate.minion(MASTER, id, []);
    const identity = JSON.stringify({
      token: await enrollMaster(world, MASTER),
      expires_at: Date.now() / 1000 + 900,
    });
    folder = path.join(world.stack.dir, 'task-tokens');
    salt = await startSalt({
      version: '3008',
      install: 'package',
      minion: WEB,
      otherMinion: DB,
      secrets: { password: redisPassword, identity, 'api-token': secrets.adminToken },
      colonnade: (file) => ({
        master: MASTER,
        host: redis.host,
        port: redis.port,
        username: redisUser,
        password_file: file('password'),
        identity_file: file('identity'),
        bridge_key: secrets.bridgeKey?.publicKey,
        api_url: world.stack.api.url,
        breaker: { cooldown_ms: 500 },
      }),
      masterOptions: {
        engines: [
          { colonnade: { batch: 1, splay_ms: 10 } },
          { colonnade_tasks: { folder, interval_s: 2, renew_s: 5 } },
        ],
      },
      states: { 'top.sls': "base:\n  'I@colonnade:collections:linux':\n    - linux\n" },
      pillars: { 'top.sls': "base:\n  '*':\n    - app\n", 'app.sls': buildMarkerFile('first') },
    });
  });
  after(async () => {
    await salt?.stop();
    await world?.[Symbol.asyncDispose]();
  });

  /** Reads the value that the running minion has in memory, without fetching it from the master. */
  const readCachedValue = async (minion: string, name: string) => {
    const { value } = await salt.saltTo(minion, 'pillar.raw', name);
    return (value as Record<string, unknown> | undefined)?.[minion];
  };
  const waitForCachedValue = (minion: string, name: string, expected: string | boolean) =>
    waitFor(
      `${name} of ${minion} to be ${expected}`,
      async () => (await readCachedValue(minion, name)) === expected,
      {
        limitMs: 180_000,
        everyMs: 1000,
      },
    );
  const waitUntilRetried = () => {
    const cwd = path.join(salt.dir, 'master', 'cache');
    const areGone = () => globSync('colonnade-{marks,held}/*.json', { cwd }).length === 0;
    return waitFor('the marks to go', areGone, { limitMs: 180_000 });
  };
  const readMasterLog = () => readFile(path.join(salt.dir, 'master', 'log'), 'utf8');
  const setMarker = (text: string) =>
    writeFile(path.join(salt.dir, 'pillars', 'app.sls'), buildMarkerFile(text));
  const minionTarget = (id: string) => ({ tgt_type: 'minion', master: MASTER, minion_id: id });

  test('changing one pillar refreshes only its minion', async () => {
    motd = (await estate.pillar({ tgt_type: 'root' }, 'motd', 'hello')).pid;
    for (const minion of [WEB, DB]) await waitForCachedValue(minion, 'motd', 'hello');
    // If a request failed during startup, its retry would change the marker.
    await waitUntilRetried();
    await setMarker('second');
    await estate.pillar(minionTarget(WEB), 'own', 'of web');
    await waitForCachedValue(WEB, 'own', 'of web');
    assert.equal(await readCachedValue(WEB, 'witness'), 'second');
    assert.equal(await readCachedValue(DB, 'witness'), 'first');
  });

  test('a minion whose new policies a hook rejects is not refreshed, and does not get them by asking', async () => {
    const check = path.join(world.stack.hooksDir, 'policy-generation-node-ready', '10-check');
    await writeFile(check, `#!/bin/sh\n[ "$RUDDER_NODE_ID" != ${DB} ]\n`, { mode: 0o755 });
    await waitForVetoHook(world.api);
    await setMarker('third');
    await estate.update(motd, 'changed');
    await waitForCachedValue(WEB, 'motd', 'changed');
    assert.equal(await readCachedValue(DB, 'witness'), 'first');
    assert.equal(await readCachedValue(DB, 'motd'), 'hello');
    const { value, text } = await salt.saltTo(DB, 'pillar.items');
    assert.partialDeepStrictEqual(value, { [DB]: { witness: 'third', motd: 'hello' } }, text);
  });

  test('a rejected minion is refreshed for a lookup secret, once it has compiled its accepted pillar', async () => {
    await createLookupSecret(world.api, 'late', { '!secret': 'new' }, minionTarget(DB));
    await waitForCachedValue(DB, 'witness', 'third');
    assert.equal(await readCachedValue(DB, 'motd'), 'hello');
    assert.match(await readMasterLog(), /holding the refresh.*hooks have not accepted/u);
  });

  test('a refresh that was due while Redis was down happens once it is back', async () => {
    const { redis } = world.stack;
    await redis.kill('SIGKILL');
    await estate.pillar(minionTarget(WEB), 'later', 'yes');
    await redis.restart();
    await waitForCachedValue(WEB, 'later', 'yes');
  });

  test("each of the master's refresh calls targets a single minion", async () => {
    const { value, text } = await salt.saltRun('jobs.list_jobs', 'search_function=saltutil.refresh_pillar');
    assert.ok(typeof value === 'object' && value !== null, text);
    const targets = Object.values(value as Record<string, { Target: unknown }>).map(({ Target }) => Target);
    assert.deepEqual([...new Set(targets.map((target) => JSON.stringify(target)))].sort(), [
      JSON.stringify([DB]),
      JSON.stringify([WEB]),
    ]);
  });

  test('joining an empty collection refreshes the minion, so that Salt can target it and its parent', async () => {
    await estate.collection('linux');
    await world.api.call('POST', '/collections', { id: 'web', name: 'web', parent_id: 'linux' });
    await world.api.call(
      'PUT',
      `/masters/${MASTER}/minions/${WEB}`,
      { collections: ['web'] },
      { 'if-match': '*' },
    );
    await waitFor(
      'the list on the minion',
      async () =>
        String(((await readCachedValue(WEB, 'colonnade')) as { collections?: [] }).collections) ===
        'linux,web',
      { limitMs: 180_000, everyMs: 1000 },
    );
    const pinged = await salt.saltTo('-I', 'colonnade:collections:web', 'test.ping');
    assert.deepEqual(pinged.value, { [WEB]: true }, pinged.text);
    const top = await salt.saltTo('*', 'state.show_top');
    assert.deepEqual(top.value, { [WEB]: { base: ['linux'] }, [DB]: {} }, top.text);
  });

  test("a task's token is a private file on its minion that is renewed, and removed when the task ends", async () => {
    const waitUntil = <T>(description: string, check: () => Promise<T>) =>
      waitFor(description, check, { limitMs: 180_000, everyMs: 200 }).catch(async (cause) => {
        throw new Error((await readSaltLogs(salt)).match(/.*\[ERROR.*/gu)?.join('\n'), { cause });
      });
    await salt.salt('saltutil.sync_modules');
    const schema = { 'x-colonnade-identity': { file: true } };
    await world.api.call('POST', '/tasks/templates', { id: 'deploy', name: 'Deploy', schema });
    const pillars = [{ name: 'password', value: 'correct horse', is_secret: true }];
    const created = await world.api.call('POST', '/tasks', {
      tpl_id: 'deploy',
      collections: ['web'],
      pillars,
    });
    const { id } = created.value as { id: string };
    const file = path.join(folder, `task-${id}.jwt`);
    const read = () => readFile(file, 'utf8').catch(() => undefined);

    const first = await waitUntil('the token', read);
    await waitUntil('the next token', async () => (await read()) !== first);
    assert.equal((await stat(file)).mode & 0o777, 0o600);
    const identityPillars = await createApiClient(world.stack.api.url, await readFile(file, 'utf8')).call(
      'GET',
      '/identity/pillars',
    );
    assert.match(stringifyOrdered(identityPillars.value ?? null), /correct horse/u);

    await world.api.call('POST', `/tasks/${id}/state`, { state: 'succeeded' });
    await waitUntil('the file to go', async () => (await readdir(folder)).length === 0);
    const holders = path.join(salt.dir, 'master', 'cache', 'colonnade', 'task-token-holders');
    await waitUntil('the minion to confirm', async () => (await readFile(holders, 'utf8')) === '[]');
    const { text } = await salt.saltRun('jobs.list_jobs', 'search_function=colonnade_tasks.sync');
    assert.deepEqual([text.includes(`"${WEB}"`), text.includes(`"${DB}"`)], [true, false]);
    assert.ok(!`${text}${await readSaltLogs(salt)}`.includes(String(first)));
  });

  test('a schedule that a refresh removed during an outage returns by itself', async () => {
    const scheduledJob = { function: 'test.true', hours: 1n, run_on_start: false };
    const waitForSchedule = (shouldExist: boolean) =>
      waitFor(
        `the schedule to ${shouldExist ? 'appear' : 'disappear'}`,
        async () => {
          const { code, text } = await salt.salt('schedule.list');
          return code === 0 && text.includes('test.true') === shouldExist;
        },
        { limitMs: 180_000, everyMs: 3000 },
      );
    await estate.pillar(minionTarget(WEB), 'schedule', { beat: scheduledJob });
    await waitForSchedule(true);
    const [merger] = world.stack.mergers;
    await merger?.kill('SIGTERM');
    await salt.salt('saltutil.refresh_pillar');
    await waitForSchedule(false);
    await merger?.restart();
    await waitForSchedule(true);
    await waitUntilRetried();
  });

  test('a refresh waits for crypto-kms, and then reaches a minion in blackout', async () => {
    // Wait for each write, so that no refresh is under way when the outage begins.
    await estate.pillar(minionTarget(WEB), 'minion_blackout_whitelist', ['pillar.raw'], true);
    const hasWhitelist = async () => Array.isArray(await readCachedValue(WEB, 'minion_blackout_whitelist'));
    await waitFor('the whitelist, which is a secret', hasWhitelist, { limitMs: 180_000, everyMs: 1000 });
    const blackout = await estate.pillar(minionTarget(WEB), 'minion_blackout', true);
    await waitForCachedValue(WEB, 'minion_blackout', true);
    const logLength = (await readMasterLog()).length;
    await world.stack.kms.kill('SIGTERM');
    try {
      await estate.update(blackout.pid, false);
      const hasFailed = async () => (await readMasterLog()).includes('COLONNADE_KMS_UNAVAILABLE', logLength);
      await waitFor('the engine to meet the outage', hasFailed, { limitMs: 180_000 });
      assert.equal(await readCachedValue(WEB, 'minion_blackout'), true);
    } finally {
      await world.stack.kms.restart();
    }
    await waitForCachedValue(WEB, 'minion_blackout', false);
  });

  soakTest('the package survives a sync, on the master and on a masterless minion', async () => {
    await checkSync(salt, async () => {
      assert.match((await salt.saltCall('pillar.get', 'own', 'unmask=True')).text, /of web/u);
    });
    await checkSyncWithoutMaster(salt);
  });
});
