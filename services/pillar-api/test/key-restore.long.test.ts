import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { cp, mkdir, readdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { type ApiClient, createApiClient, startService } from '@colonnade/embedded';
import { sendPlain, startApiWorld, toPlainBody } from '@colonnade/test-support/pillar-api/harness';
import { startRealBus } from '@colonnade/test-support/real-bus';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';

const run = promisify(execFile);

/** Backs up as docs/security/keys.md describes: the store, then the state folder, with everything running. */
async function backUp(world: { dir: string; storePath: string }, targetDir: string): Promise<void> {
  await mkdir(targetDir, { mode: 0o700 });
  using db = new DatabaseSync(world.storePath, { timeout: 30_000 });
  db.exec(`VACUUM INTO '${path.join(targetDir, 'backup.db')}'`);
  const args = ['-C', path.join(world.dir, 'kms'), '-cf', path.join(targetDir, 'kms-state.tar'), '.'];
  // Exit code 1 means that the folder changed during the backup. That is safe, because crypto-kms replaces files
  // atomically.
  await run('tar', args).catch((error) => assert.equal(error.code, 1, error.stderr));
}

async function fetchPillarsKey(admin: ApiClient) {
  type Version = { name: string; state: string; opens: boolean; values: number };
  const { items } = toPlainBody(await admin.call('GET', '/keys')) as { items: Version[] };
  return items.filter(({ name }) => name === 'pillars');
}

test('the store, state folder and root key together restore every secret on an empty machine', async () => {
  await using backup = await tempDir('backup');
  const rootKey = randomBytes(32);
  const backupDir = path.join(backup.path, 'copies');
  const pids: string[] = [];
  let adminToken: string;
  {
    const kmsEnv = { KMS_ROOT_KEY_B64: rootKey.toString('base64'), KMS_KEY_PREPUBLISH_S: '1' };
    await using world = await startApiWorld({ env: { REWRAP_RUN_MS: '0' }, kmsEnv });
    adminToken = world.adminToken;
    const create = async (name: string) => {
      const body = { tgt_type: 'root', name, value: `value of ${name}`, is_secret: true };
      pids.push(String(toPlainBody(await sendPlain(world.admin, 'POST', '/pillars', body)).pid));
    };
    await create('s0');
    await world.admin.call('POST', '/keys/pillars/rotate');
    await waitFor('the next version to seal', async () => {
      const [, nextVersion] = await fetchPillarsKey(world.admin);
      return nextVersion?.state === 'active' ? true : undefined;
    });
    await create('s1');
    await backUp(world, backupDir);
    // This secret is created after the backup, so it is not included.
    await create('s2');
  }

  await using restoreDir = await tempDir('fresh');
  const toRestorePath = (name: string) => path.join(restoreDir.path, name);
  await using bus = await startRealBus();
  await mkdir(toRestorePath('kms'), { mode: 0o700 });
  await run('tar', ['-C', toRestorePath('kms'), '-xpf', path.join(backupDir, 'kms-state.tar')]);
  const startKms = async (key: Buffer, name: string) => {
    await writeFile(toRestorePath(name), key, { mode: 0o600 });
    return startService({
      name: 'crypto-kms',
      portVariable: 'OPS_PORT',
      logFile: toRestorePath(`${name}.log`),
      env: {
        KMS_ROOT_KEY_FILE: toRestorePath(name),
        KMS_STATE_DIR: toRestorePath('kms'),
        OPS_PORT: '0',
        NATS_URL: bus.nats.url,
        NATS_NKEY_SEED: bus.getNkeySeed('crypto-kms'),
      },
    });
  };
  const before = await readdir(toRestorePath('kms'), { recursive: true });
  await assert.rejects(startKms(randomBytes(32), 'wrong-key'), /root key/u);
  assert.deepEqual(await readdir(toRestorePath('kms'), { recursive: true }), before);
  await using _kms = await startKms(rootKey, 'root-key');
  await cp(path.join(backupDir, 'backup.db'), toRestorePath('estate.sqlite'));
  await using api = await startService({
    name: 'pillar-api',
    portVariable: 'HTTP_PORT',
    logFile: toRestorePath('pillar-api.log'),
    env: {
      STORE_PATH: toRestorePath('estate.sqlite'),
      STORE_RESTORED: 'true',
      HTTP_PORT: '0',
      DELETION_HOOKS: 'off',
      NATS_URL: bus.nats.url,
      REWRAP_RUN_MS: '0',
      NATS_NKEY_SEED: bus.getNkeySeed('pillar-api'),
    },
  });
  const admin = createApiClient(api.url, adminToken);
  const reveal = async (pid: string) => toPlainBody(await admin.send('POST', `/pillars/${pid}/reveal`)).value;
  assert.deepEqual(await Promise.all(pids.map(reveal)), ['value of s0', 'value of s1', undefined]);
  assert.deepEqual(
    (await fetchPillarsKey(admin)).map(({ opens, values }) => [opens, values]),
    [
      [true, 2],
      [true, 2],
    ],
  );
  const created = await sendPlain(admin, 'POST', '/pillars', {
    tgt_type: 'root',
    name: 'after',
    value: 'new',
    is_secret: true,
  });
  assert.equal(await reveal(String(toPlainBody(created).pid)), 'new');
});
