// Lookups on a running master, with each supported Salt and each way of installing the module.
import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { readSaltLogs, type Salt, startSalt } from '@colonnade/test-support/salt';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { findSaltSkipReason } from './full-stack.ts';
import { createLookupSecret } from './lookup-secrets.ts';
import { checkSshHosts, skipWithoutSshd } from './ssh-hosts.ts';

const WAIT = { limitMs: 180_000, everyMs: 2000 };
const ROTATED = 'it\'s "new" #1\nand has two lines\n';
const options = { skip: await findSaltSkipReason(), timeout: 1_200_000 };

for (const [version, install] of [
  ['3006', 'files'],
  ['3007', 'package'],
  ['3008', 'folder'],
] as const) {
  test(`Salt ${version} looks secrets up, installed as ${install}`, options, async (t) => {
    await using world = await startTestStack({
      env: { GENERATION_DEBOUNCE_MS: '50', BRIDGE_REQUIRE_SEALED: String(version !== '3008') },
    });
    const { redisUser, redisPassword, token } = await world.addMaster('m1');
    const secret = await createLookupSecret(world.api, 'db', { '!secret': 'first' });
    await using salt = await startSalt({
      version,
      install,
      minion: 'web-1',
      secrets: { password: redisPassword, token },
      colonnade: (file) => ({
        master: 'm1',
        port: world.stack.redis.port,
        username: redisUser,
        password_file: file('password'),
        token_file: file('token'),
        bridge_key: world.stack.secrets.bridgeKey?.publicKey,
      }),
      masterOptions: { engines: [{ colonnade: {} }] },
      states: { 'look.sls': "length-{{ pillar.get('db', '') | length }}: test.nop\n" },
      pillars: {
        'top.sls': "base: {'*': [db]}",
        'db.sls': "db: {{ salt['colonnade.secret']('db') | yaml_encode }}",
      },
    });
    const readSecret = async () =>
      ((await salt.salt('pillar.raw')).value as Record<string, { db?: string }>)['web-1']?.db;
    const waitForSecret = (text: string) =>
      waitFor('the secret', async () => (await readSecret()) === text, WAIT);

    await t.test('for a minion and an orchestration', async () => {
      await waitForSecret('first');
      assert.match((await salt.saltRun('state.orchestrate', 'look')).text, /"name": "length-5"/u);
    });
    await t.test('a rotation arrives by itself', async () => {
      await secret.rotate(ROTATED);
      await waitForSecret(ROTATED);
    });
    await t.test('an outage stops states, and the minion recovers unaided', async () => {
      await world.stack.kms.kill('SIGTERM');
      await salt.salt('saltutil.refresh_pillar', 'wait=True');
      const { text } = await salt.salt('state.apply', 'look');
      await world.stack.kms.restart();
      assert.match(text, /Pillar failed to render.*COLONNADE_KMS_UNAVAILABLE/su);
      await waitForSecret(ROTATED);
    });
    if (version !== '3008') return;

    await t.test('deleting the secret holds the refresh until there is another', async () => {
      const count = (kind: string) =>
        globSync(`master/cache/colonnade-${kind}/*.json`, { cwd: salt.dir }).length;
      await waitFor('the retries to end', () => count('marks') + count('held') === 0, WAIT);
      await createEstateWriter(world.api).remove(secret.pid, '?force=true');
      await waitFor(
        'a retry',
        async () => /no secret 'db'.*UNKNOWN_SECRET/u.test(await readSaltLogs(salt)),
        WAIT,
      );
      assert.equal(await readSecret(), ROTATED);
      await createLookupSecret(world.api, 'db', { '!secret': 'third' });
      await waitForSecret('third');
    });
    await t.test('for a masterless minion', () => checkMasterless(salt, 'third'));
    await t.test('for salt-ssh', { skip: skipWithoutSshd }, () =>
      checkSshHosts(world, salt.python, 'lookup'),
    );
    await t.test('a missing module stops states', async () => {
      await rm(path.join(salt.dir, 'colonnade_salt', 'modules'), { recursive: true });
      assert.match((await salt.saltCall('state.apply', 'look')).text, /Pillar failed to render/u);
    });
  });
}

async function checkMasterless(salt: Salt, expected: string): Promise<void> {
  const { ext_pillar, module_dirs, pillar_roots } = JSON.parse(
    await readFile(path.join(salt.dir, 'etc', 'master'), 'utf8'),
  );
  const home = path.join(salt.dir, 'alone');
  const own = { root_dir: home, id: 'alone', file_client: 'local', enable_fqdns_grains: false };
  await mkdir(home);
  await writeFile(
    path.join(home, 'minion'),
    JSON.stringify({ ...own, ext_pillar, module_dirs, pillar_roots }),
  );
  const { value, text } = await salt.saltCall('-c', home, 'pillar.get', 'db', ...salt.unmask);
  assert.deepEqual(value, { local: expected }, text);
}
