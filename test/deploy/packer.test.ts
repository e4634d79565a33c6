import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { appendFileSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import { CHAIN_START, getLogFileNames, verifyLog } from '@colonnade/audit-log';

import { tempDir } from '@colonnade/test-support/temp';
import { buildPackerProgram, type PackerOptions } from '../../packages/deploy/src/backup/packer.ts';
import { saveOutput } from '../../packages/deploy/src/program.ts';
import { startProgram } from '../../packages/service-kit/src/subprocess.ts';
import { buildRemovalEntry } from '../../services/audit-sink/src/file/open-log.ts';
import { pruneRotated } from '../../services/audit-sink/src/file/prune.ts';
import { startNewLog } from '../../services/audit-sink/src/file/recover.ts';
import { createLogWriter } from '../../services/audit-sink/src/file/writer.ts';

const signal = new AbortController().signal;

/** Packs a folder, unpacks it with tar as a restore does, and returns the new folder. */
async function copy(part: PackerOptions['part'], dir: string): Promise<string> {
  const target = `${dir}-${crypto.randomUUID()}`;
  const packer = startProgram(process.execPath, ['-'], { signal });
  await saveOutput(packer, `${target}.tar.gz`, buildPackerProgram({ part, dir }));
  mkdirSync(target);
  execFileSync('tar', ['-xzpf', `${target}.tar.gz`, '--no-same-owner', '-C', target]);
  return target;
}

async function openLog(parent: string, maxBytes: number) {
  const dir = path.join(parent, 'log');
  mkdirSync(dir);
  const file = path.join(dir, 'audit.log');
  const names = getLogFileNames(file);
  const files = await startNewLog(
    file,
    names,
    { stream: 's', seq: 0, storedAtNs: 1n, head: CHAIN_START },
    '',
  );
  const writer = createLogWriter(files, {
    path: file,
    names,
    maxBytes,
    sync: false,
    onRotated() {},
    onReplaced: assert.fail,
    buildLossEntries: async () => [],
  });
  const append = () => {
    const seq = writer.getPoint().seq + 1;
    const lines = [1, 2].map((part) => Buffer.from(JSON.stringify({ seq, part })));
    return writer.append([{ kind: 'e', seq, storedAtNs: BigInt(seq + 1), lines }]);
  };
  return { dir, file, names, writer, append, [Symbol.asyncDispose]: writer.close };
}

test('a record that is half written is left out of the audit log', async () => {
  await using temp = await tempDir('packer');
  await using log = await openLog(temp.path, 1e6);
  await log.append();
  const before = [log.file, log.names.journal].map((file) => readFileSync(file, 'utf8'));
  appendFileSync(log.file, '{"seq":2,"part":1}\n{"seq":2,"pa');
  appendFileSync(log.names.journal, `p 2 3 57 ${CHAIN_START}\ne 2 3`);
  const target = await copy('audit-sink', log.dir);
  assert.deepEqual(
    ['audit.log', 'audit.log.chain'].map((name) => readFileSync(path.join(target, name), 'utf8')),
    before,
  );
});

test('an audit log that is being written, rotated, compressed and pruned is copied intact', async () => {
  await using temp = await tempDir('packer');
  await using log = await openLog(temp.path, 2000);
  const { names, writer } = log;
  await log.append();
  let isDone = false;
  const writing = (async () => {
    while (!isDone) {
      for (let count = 0; count < 20; count += 1) await log.append();
      await pruneRotated(
        names,
        { maxBackups: 3, maxAgeDays: 0, compress: true },
        {
          nowMs: undefined,
          signal,
          recordRemoval: (range) => writer.append([buildRemovalEntry(range, writer.getPoint(), 'json')]),
        },
      );
    }
  })();
  try {
    for (let round = 0; round < 8; round += 1) {
      const { seq } = writer.getPoint();
      const { fault, ends } = await verifyLog(path.join(await copy('audit-sink', log.dir), 'audit.log'), []);
      assert.equal(fault, undefined);
      assert.ok(Number(ends?.seq) >= seq);
    }
  } finally {
    isDone = true;
    await writing;
  }
});

test("hook-runner's folder keeps its files, modes and links, and the database its last commit", async () => {
  await using temp = await tempDir('packer');
  const dir = path.join(temp.path, 'runner');
  const minionDir = path.join(dir, 'state/share/east', `ж${'x'.repeat(200)}`, 'rules');
  mkdirSync(minionDir, { recursive: true, mode: 0o700 });
  writeFileSync(path.join(minionDir, 'pillar.json'), 'p'.repeat(2 ** 20 + 1), { mode: 0o600 });
  writeFileSync(Buffer.from(`${dir}/not-utf8-\xff`, 'latin1'), '', { mode: 0o750 });
  symlinkSync(`/${'far/'.repeat(50)}`, path.join(dir, 'link'));
  const database = path.join(dir, 'state/hooks.sqlite');
  writeFileSync(database, 'This is damaged, and must not prevent a backup.'.repeat(100));
  const describe = (root: string) =>
    execFileSync('sh', ['-c', "find . -printf '%p %y %m %l\\n' -type f -exec cksum {} + | LC_ALL=C sort"], {
      cwd: root,
      encoding: 'latin1',
    });
  assert.equal(describe(await copy('hook-runner', dir)), describe(dir));

  writeFileSync(database, '');
  using live = new DatabaseSync(database);
  live.exec(`PRAGMA journal_mode = WAL; CREATE TABLE uncopied (id); CREATE TABLE lineage (folder, has_led_alone);
    INSERT INTO lineage VALUES ('committed', 0); BEGIN; UPDATE lineage SET folder = 'open'`);
  const copied = path.join(await copy('hook-runner', dir), 'state/hooks.sqlite');
  assert.equal(existsSync(`${copied}-wal`), false);
  using restored = new DatabaseSync(copied);
  assert.deepEqual(
    { ...restored.prepare('SELECT * FROM lineage').get() },
    { folder: 'committed', has_led_alone: 1 },
  );
  assert.throws(() => restored.prepare('SELECT * FROM uncopied'), /no such table/u);
});
