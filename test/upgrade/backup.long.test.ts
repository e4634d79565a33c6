// The last release's own code makes the backups. Restoring onto hosts is left to test/deploy.
import assert from 'node:assert/strict';
import { cp, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { findNatsServer } from '@colonnade/embedded/servers';
import { getCliPath } from '@colonnade/test-support/bundles';
import { findFreePort } from '@colonnade/test-support/free-port';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { createRecoveryKey, runShellIn } from '@colonnade/test-support/protectors';
import { installRelease, LAST_RELEASE } from '@colonnade/test-support/releases';
import { skipWithout, startTestNats } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import type * as Tails from '../../packages/deploy/src/backup/stream-tail.ts';
import * as streams from '../../packages/deploy/src/backup/streams.ts';
import * as deploy from '../../packages/deploy/src/index.ts';
import { startAsUser } from '../newcomer/start-as-user.ts';

const skip = skipWithoutPrograms('age', 'openssl') || (await skipWithout('nats', 'redis'));
const COPY = 'out/127.0.0.1/etc/colonnade/operator-folder.tar.age';
const LONG_NAME = `hooks.d/pillar-changed/${'ü'.repeat(60)}`;
const LIST_FILES = `find colonnade.yaml secrets/root-key secrets/ca.key files hooks.d -type f | sort | xargs sha256sum
find hooks.d -type f -perm -100`;

const importReleased = async <Module>(file: string): Promise<Module> =>
  await import(path.join(await installRelease(LAST_RELEASE), 'packages/deploy/src', file));

test('a scheduled backup of the last release', { skip, timeout: 600_000 }, async (t) => {
  await using root = await tempDir('released-backup');
  const resolvePath = (...names: string[]) => path.join(root.path, ...names);
  for (const name of ['trial', 'operator', 'job/secrets', 'empty'])
    await mkdir(resolvePath(name), { recursive: true });
  const releasedCli = path.join(await installRelease(LAST_RELEASE), 'lib/colonnade.cjs');
  const run = (cli: string, folder: string, lines: string) =>
    runShellIn(resolvePath(folder), `colonnade() { '${process.execPath}' '${cli}' "$@"; }\n${lines}`);
  {
    await using trial = await startAsUser(releasedCli, resolvePath('trial'), [
      '--empty',
      '--exchange',
      String(await findFreePort()),
    ]);
    await trial.shell(`colonnade review enable
printf first | colonnade pillar create password --base --secret
printf second | colonnade pillar replace password --base
colonnade service create deployer --type done; colonnade subscription set deployer 'pillar.*'`);
  }
  const backup = { to: [await createRecoveryKey(resolvePath('key'))], keep: 1 };
  await writeFile(
    resolvePath('operator/colonnade.yaml'),
    JSON.stringify({ hosts: ['127.0.0.1'], release: 'none.tar.gz', backup }),
  );
  // The job's folder lacks the CA, so it doesn't try to record its runs on a server.
  await run(
    releasedCli,
    'operator',
    `mkdir -p -m 700 secrets files hooks.d/pillar-changed; cp ../trial/.colonnade/data/secrets/kms-root-key secrets/root-key
echo credentials >files/rclone.conf; echo '#!/bin/sh' >${LONG_NAME}; chmod +x ${LONG_NAME}
colonnade deploy files out --recovery-key ../key
colonnade backup create ../plain --data ../trial/.colonnade/data
cp -p colonnade.yaml ../job; cp -p secrets/root-key ../job/secrets`,
  );
  /** Encrypts, records and prunes as a timer would, with the trial's data in place of a host's. */
  const runCycle = (version: typeof deploy, created_at: string) => {
    const caller = { version: '1', signal: t.signal, print() {}, createSecrets: false };
    return version.runBackupCycle(
      version.openInstallation(resolvePath('job/colonnade.yaml'), caller),
      resolvePath('backups'),
      {
        async write(_site, dir) {
          await cp(resolvePath('plain'), dir, { recursive: true });
          await cp(resolvePath('operator', COPY), path.join(dir, 'operator-folder.tar.age'));
          return { ...JSON.parse(await readFile(path.join(dir, 'backup.json'), 'utf8')), created_at };
        },
        drill: async () => {},
        measureDisk: () => ({ freeBytes: 1e12, totalBytes: 1e12 }),
      },
    );
  };
  const { file } = await runCycle(await importReleased('index.ts'), '2026-01-01T03:00:00.000Z');
  await rm(resolvePath('trial'), { recursive: true });

  await t.test('is restored by a drill, with nothing but the recovery key', async () => {
    const natsServer = await findNatsServer({ report() {} });
    const output = await run(
      getCliPath(),
      'empty',
      `PATH='${path.dirname(natsServer.path)}':$PATH; colonnade backup drill '${file}' --recovery-key ../key --json`,
    );
    const { decrypted, audit_lines, sign_in } = JSON.parse(output);
    assert.ok(decrypted >= 2 && audit_lines > 0, output);
    assert.match(sign_in, /^works/u);
  });

  await t.test("brings back the operator's folder", async () => {
    await run(getCliPath(), 'empty', `colonnade deploy recover '${file}' --recovery-key ../key`);
    assert.equal(await run('', 'empty', LIST_FILES), await run('', 'operator', LIST_FILES));
  });

  await t.test('is pruned through its ledger', async () => {
    assert.equal((await runCycle(deploy, '2026-01-02T03:00:00.000Z')).pruned, 1);
    const archives = (await readdir(resolvePath('backups'))).filter((name) => name.endsWith('.age'));
    assert.deepEqual(archives, ['colonnade-20260102T030000Z.tar.age']);
  });
});

test("a stream is restored from the last release's snapshot and tail", { skip }, async () => {
  await using resources = new AsyncDisposableStack();
  const dir = resources.use(await tempDir('released-tail')).path;
  const server = resources.use(await startTestNats({ configText: 'jetstream {}' }));
  const nats = resources.adopt(await connect({ servers: server.url }), (connection) => connection.close());
  const manager = await jetstreamManager(nats);
  const name = 'INBOX_shop';
  const { created } = await manager.streams.add({ name, subjects: ['inbox.*'], allow_direct: true });
  await manager.jetstream().publish('inbox.a', 'in the snapshot');
  const saved = await (await importReleased<typeof streams>('backup/streams.ts')).saveStream(
    nats,
    name,
    created,
    dir,
  );
  await manager.jetstream().publish('inbox.b', 'in the tail');
  await (await importReleased<typeof Tails>('backup/stream-tail.ts')).saveTail(
    nats,
    name,
    saved.last_seq,
    dir,
  );
  await manager.streams.delete(name);

  await streams.restoreStream(nats, name, dir, true);
  const read = async (seq: number) => (await manager.streams.getMessage(name, { seq }))?.string();
  assert.deepEqual([await read(1), await read(2)], ['in the snapshot', 'in the tail']);
});
