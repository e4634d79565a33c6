import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, describe, test } from 'node:test';
import type { Worker } from 'node:worker_threads';
import { ColonnadeError, type ErrorCode } from '@colonnade/contracts';
import {
  type EstateReader,
  type EstateStore,
  openSqliteReader,
  openSqliteStore,
} from '@colonnade/estate-store';
import { MIGRATIONS, SCHEMA_VERSION } from '../src/migrations/sqlite.ts';

const readMode = (path: string) => (statSync(path).mode & 0o777).toString(8);

function createPillar(store: EstateStore, pid: string, value = 'x') {
  const target = { tgtType: 'root', tgtId: 'root', pillarenv: 'base' } as const;
  const record = { ...target, pid, name: pid, value, isSecret: false };
  return store.write({ mutations: [{ kind: 'pillar.create', record }], events: [], by: 'ada', atMs: 1 });
}

const readSnapshot = (reader: EstateReader, scopes: string[] = []) =>
  reader.snapshot({ since: undefined, scopes, collections: false, masters: [], minions: [] });

async function assertRefused(
  promise: Promise<unknown>,
  code: ErrorCode,
  message: RegExp,
): Promise<ColonnadeError> {
  const error = await promise.then(
    () => undefined,
    (error: unknown) => error,
  );
  assert.ok(error instanceof ColonnadeError, String(error));
  assert.equal(error.code, code);
  assert.match(error.message, message);
  return error;
}

/** Mounts a small file system with a ballast file on it, if the process is allowed to. */
function mountSmallDisk(mountPoint: string) {
  const ballast = join(mountPoint, 'ballast');
  let isMounted = false;
  try {
    execFileSync('/bin/mount', ['-t', 'tmpfs', '-o', 'size=1200k', 'tmpfs', mountPoint], { stdio: 'ignore' });
    isMounted = true;
    writeFileSync(ballast, Buffer.alloc(400_000));
  } catch {}
  return {
    isMounted,
    makeRoom: () => rmSync(ballast, { force: true }),
    [Symbol.dispose]: () => {
      if (isMounted) execFileSync('/bin/umount', [mountPoint]);
    },
  };
}

describe('the estate file', () => {
  let folder = '';
  let path = '';

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'colonnade-estate-'));
    path = join(folder, 'data', 'estate.db');
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  test('only the owner can read the file, its folder and its journals', async () => {
    await using store = await openSqliteStore({ path });
    await createPillar(store, 'p1');
    assert.equal(readMode(join(folder, 'data')), '700');
    const files = readdirSync(join(folder, 'data')).sort();
    assert.deepEqual(files, ['estate.db', 'estate.db-shm', 'estate.db-wal']);
    for (const file of files) assert.equal(readMode(join(folder, 'data', file)), '600', file);
  });

  test('tightens the permissions of a file that others can read', async () => {
    mkdirSync(join(folder, 'data'));
    writeFileSync(path, '', { mode: 0o644 });
    await using _store = await openSqliteStore({ path });
    assert.equal(readMode(path), '600');
  });

  test('makes a read-only estate and its WAL files writable and private', async () => {
    await (await openSqliteStore({ path }))[Symbol.asyncDispose]();
    chmodSync(path, 0o444);
    await using reader = await openSqliteReader({ path });
    await readSnapshot(reader);
    await using _store = await openSqliteStore({ path });
    for (const suffix of ['', '-wal', '-shm']) assert.equal(readMode(path + suffix), '600', suffix);
  });

  test('uses WAL mode and has no foreign key violations', async () => {
    await using _store = await openSqliteStore({ path });
    const db = new DatabaseSync(path, { readOnly: true });
    assert.deepEqual({ ...db.prepare('PRAGMA journal_mode').get() }, { journal_mode: 'wal' });
    assert.deepEqual(db.prepare('PRAGMA foreign_key_check').all(), []);
    assert.deepEqual(
      { ...db.prepare('SELECT schema_version, tick FROM meta').get() },
      { schema_version: SCHEMA_VERSION, tick: 0 },
    );
    db.close();
  });

  test('migrates a file with an earlier schema without losing data', async () => {
    mkdirSync(join(path, '..'), { recursive: true });
    const old = new DatabaseSync(path);
    for (const version of [1, 2]) old.exec(String(MIGRATIONS[version]));
    old.exec(`
      INSERT INTO meta (id, schema_version, incarnation, tick, changes_floor) VALUES (1, 2, 'life', 7, 0);
      INSERT INTO pillars VALUES ('p1', 'minion', 'é:a', 'n', 'minion_id:é:a;master:m1', '1', 0, 'ada', 'bob', 1, 2, 7);
      INSERT INTO pillar_versions VALUES
        ('p1', 5, 'create', 'minion', 'é:a', 'n', 'minion_id:é:a;master:m1', 'null', 0, 'ada', 'ada', 1, 1, 1),
        ('p1', 7, 'update', 'minion', 'é:a', 'n', 'minion_id:é:a;master:m1', '1', 0, 'ada', 'bob', 1, 2, 0);
    `);
    old.close();
    await using store = await openSqliteStore({ path });
    const pillar = await store.getPillar('p1');
    assert.deepEqual([pillar?.value, pillar?.createdBy, pillar?.tick], [1n, 'ada', 7]);
    const { createdBy, updatedBy, createdAtMs, updatedAtMs, tick, value, ...rest } = pillar ?? assert.fail();
    const first = { ...rest, createdBy, createdAtMs, updatedBy: 'ada', updatedAtMs: 1, tick: 5, value: null };
    assert.deepEqual(await store.listVersions('p1'), [
      { ...first, op: 'create', purged: true },
      { ...pillar, op: 'update', purged: false },
    ]);
    const page = { after: undefined, limit: 5 };
    const countMasterPillars = async (master: string) =>
      (await store.listPillars({ tgtTypes: ['minion'], master }, page)).rows.length;
    assert.deepEqual([await countMasterPillars('m1'), await countMasterPillars('1')], [1, 0]);
  });

  test('adds the list of hidden pillars to a file of schema 17, and tells an empty list from none', async () => {
    const stamp = { events: [], by: 'ada', atMs: 1 };
    {
      await using old = await openSqliteStore({ path });
      const record = { id: 'main', owner: 'ada', owns: [], trusts: [] };
      await old.write({ ...stamp, mutations: [{ kind: 'repository.put', expect: 'absent', record }] });
    }
    {
      using db = new DatabaseSync(path);
      db.exec('DROP TABLE secret_uses; DROP TABLE kept_places');
      db.exec('ALTER TABLE repositories DROP COLUMN hidden_pids; UPDATE meta SET schema_version = 17');
    }
    await using store = await openSqliteStore({ path });
    const { tick, hiddenPids } = (await store.getRepository('main')) ?? assert.fail();
    assert.equal(hiddenPids, undefined);
    const applied = { id: 'main', expect: tick, commit: 'c1', comparedTick: tick, hiddenPids: [] };
    await store.write({ ...stamp, mutations: [{ kind: 'repository.applied', ...applied }] });
    assert.deepEqual((await store.getRepository('main'))?.hiddenPids, []);
  });

  test('stores that open a new file concurrently all find it migrated, with the same clock', async () => {
    const stores = await Promise.all(Array.from({ length: 6 }, () => openSqliteStore({ path })));
    const clocks = await Promise.all(stores.map(async (store) => (await readSnapshot(store)).clock));
    assert.equal(new Set(clocks.map(({ incarnation }) => incarnation)).size, 1);
    await Promise.all(stores.map((store) => store[Symbol.asyncDispose]()));
  });

  test('writers and readers refuse a newer schema and leave the file unchanged', async () => {
    await (await openSqliteStore({ path }))[Symbol.asyncDispose]();
    const db = new DatabaseSync(path);
    db.exec('UPDATE meta SET schema_version = 99');
    db.close();
    const reader = await openSqliteReader({ path });
    await assertRefused(
      openSqliteStore({ path }),
      'misconfigured',
      new RegExp(`schema 99, but this release supports only up to ${SCHEMA_VERSION}`, 'u'),
    );
    await assertRefused(openSqliteStore({ path, newIncarnation: true }), 'misconfigured', /schema 99/u);
    await assertRefused(readSnapshot(reader), 'misconfigured', /schema 99/u);
    await reader[Symbol.asyncDispose]();
  });

  test('an open reader and an open writer stop when the file gets the next schema', async () => {
    await using store = await openSqliteStore({ path });
    await using reader = await openSqliteReader({ path });
    await reader.ping();
    const db = new DatabaseSync(path);
    db.exec('UPDATE meta SET schema_version = schema_version + 1');
    db.close();
    await assertRefused(reader.ping(), 'misconfigured', /run a newer release/u);
    await assertRefused(createPillar(store, 'p1'), 'misconfigured', /run a newer release/u);
  });

  test('deletes changes after the configured number of ticks, and saved responses when they expire', async () => {
    await using store = await openSqliteStore({ path, changeTicksKept: 5 });
    for (let i = 0; i < 20; i++) await createPillar(store, `p${i}`);
    const idempotency = { scope: 's', fingerprint: 'f', response: null, expiresAtMs: Date.now() - 1 };
    const event = { type: 't', subject: 's', data: null };
    await store.write({ mutations: [], events: [event], by: 'ada', atMs: 1, idempotency });
    await createPillar(store, 'last');
    const db = new DatabaseSync(path, { readOnly: true });
    const counts = db
      .prepare('SELECT (SELECT count(*) FROM changes) c, (SELECT count(*) FROM idempotency) i')
      .get();
    assert.deepEqual({ ...counts }, { c: 4, i: 0 });
    db.close();
  });

  for (const [table, mode] of [
    ['pillars', '600'],
    ['pillars', '664'],
    ['meta', '444'],
  ] as const)
    test(`refuses an unrelated database and leaves it unchanged (table ${table}, mode ${mode})`, async () => {
      mkdirSync(join(folder, 'data'));
      const db = new DatabaseSync(path);
      db.exec(`CREATE TABLE ${table} (x)`);
      db.close();
      chmodSync(path, mode);
      const bytes = readFileSync(path);
      await assertRefused(openSqliteStore({ path }), 'misconfigured', /not an estate/u);
      assert.equal(readMode(path), mode);
      assert.ok(readFileSync(path).equals(bytes), 'the content changed');
    });

  test('reports a file that is not a database, or an impossible path, as unavailable with the cause', async () => {
    mkdirSync(join(folder, 'data'));
    writeFileSync(path, 'not a database, but long enough to be looked at as one'.repeat(100));
    const corrupt = await assertRefused(openSqliteStore({ path }), 'unavailable', /not a database/u);
    assert.ok(corrupt.cause instanceof Error);
    await using reader = await openSqliteReader({ path });
    await assertRefused(readSnapshot(reader), 'unavailable', /not a database/u);
    await assertRefused(openSqliteStore({ path: join(path, 'below', 'a-file') }), 'unavailable', /ENOTDIR/u);
    await assertRefused(openSqliteStore({ path: folder }), 'unavailable', /cannot be opened/u);
  });

  test('a corrupt page makes reads unavailable rather than wrong', async () => {
    const store = await openSqliteStore({ path });
    for (let i = 0; i < 50; i++) await createPillar(store, `p${i}`, 'x'.repeat(3000));
    await store[Symbol.asyncDispose]();
    execFileSync('dd', ['if=/dev/zero', `of=${path}`, 'bs=4096', 'seek=2', 'count=100', 'conv=notrunc'], {
      stdio: 'ignore',
    });
    await using reader = await openSqliteReader({ path });
    await assertRefused(readSnapshot(reader, ['base']), 'unavailable', /corrupt/u);
  });

  test('a write beyond the size limit fails atomically as unavailable, and the writer keeps running', async () => {
    await using store = await openSqliteStore({ path, maxBytes: 500_000 });
    await createPillar(store, 'small');
    const full = await assertRefused(
      createPillar(store, 'big', 'x'.repeat(1_000_000)),
      'unavailable',
      /disk .* is full/u,
    );
    assert.ok(full.cause instanceof Error);
    const other = new DatabaseSync(path);
    other.exec('BEGIN IMMEDIATE');
    const pids = ['waits', 'a', 'big', 'b'];
    const writes = pids.map((pid) => createPillar(store, pid, pid === 'big' ? 'x'.repeat(1_000_000) : 'x'));
    await readSnapshot(store);
    other.exec('ROLLBACK');
    other.close();
    const outcomes = (await Promise.allSettled(writes)).map(({ status }) => status);
    assert.deepEqual(outcomes, ['fulfilled', 'fulfilled', 'rejected', 'fulfilled']);
    const snapshot = await readSnapshot(store, ['base']);
    assert.deepEqual(
      snapshot.scopes.get('base')?.map(({ pid }) => pid),
      ['a', 'b', 'small', 'waits'],
    );
    assert.equal(snapshot.clock.tick, 4);
  });

  test('writes fail atomically on a full disk, and succeed again once there is room', async (t) => {
    mkdirSync(join(folder, 'data'));
    using disk = mountSmallDisk(join(folder, 'data'));
    t.diagnostic(disk.isMounted ? 'on a small tmpfs' : 'no right to mount: with a limit of the file instead');
    const options = disk.isMounted ? { path } : { path, maxBytes: 500_000 };
    const acked: string[] = [];
    {
      await using store = await openSqliteStore(options);
      const write = async (pid: string) => {
        await createPillar(store, pid, 'x'.repeat(30_000));
        acked.push(pid);
      };
      const fillDisk = async () => {
        for (let i = 0; i < 1000; i++) await write(`p${String(i).padStart(4, '0')}`);
      };
      await assertRefused(fillDisk(), 'unavailable', /full/u);
      assert.ok(acked.length > 2);
      await assertRefused(write('q'), 'unavailable', /full/u);
      assert.equal((await readSnapshot(store)).clock.tick, acked.length);
      disk.makeRoom();
      if (disk.isMounted) await write('r');
    }
    await using reopened = await openSqliteStore({ path });
    const snapshot = await readSnapshot(reopened, ['base']);
    assert.deepEqual(
      snapshot.scopes.get('base')?.map(({ pid }) => pid),
      acked,
    );
    assert.equal(snapshot.clock.tick, acked.length);
  });

  test('restarts the writer when its thread dies, and loses no acknowledged write', async () => {
    const workers: Worker[] = [];
    const onWorker = (worker: Worker) => workers.push(worker);
    process.on('worker', onWorker);
    await using store = await openSqliteStore({ path });
    process.off('worker', onWorker);
    const outcomes = Array.from({ length: 200 }, (_, i) => createPillar(store, `p${i}`));
    const settled = Promise.allSettled(outcomes);
    await outcomes[0];
    await workers[0]?.terminate();
    for (const outcome of await settled) {
      if (outcome.status === 'rejected') assert.equal((outcome.reason as ColonnadeError).code, 'unavailable');
    }
    const [a, b] = await Promise.all([createPillar(store, 'a'), createPillar(store, 'b')]);
    assert.equal(b.clock.tick, a.clock.tick + 1);
    const acked = (await settled).flatMap(({ status }, i) => (status === 'fulfilled' ? [`p${i}`] : []));
    const storedPids = new Set(
      (await readSnapshot(store, ['base'])).scopes.get('base')?.map(({ pid }) => pid),
    );
    assert.deepEqual(
      [...acked, 'a', 'b'].filter((pid) => !storedPids.has(pid)),
      [],
    );
  });

  test('while another process holds the lock, reads work and writes are unavailable until it is released', async () => {
    await using store = await openSqliteStore({ path, busyTimeoutMs: 50 });
    await createPillar(store, 'p1');
    const other = new DatabaseSync(path);
    other.exec('BEGIN IMMEDIATE');
    await assertRefused(createPillar(store, 'p2'), 'unavailable', /locked/u);
    assert.equal((await readSnapshot(store)).clock.tick, 1);
    other.exec('ROLLBACK');
    other.close();
    assert.equal((await createPillar(store, 'p2')).clock.tick, 2);
  });

  test('jobs that wait for the same lock share one timeout', async () => {
    await using store = await openSqliteStore({ path, busyTimeoutMs: 300 });
    await createPillar(store, 'p0');
    const other = new DatabaseSync(path);
    other.exec('BEGIN IMMEDIATE');
    // If each write waited for the lock in turn, the test would time out.
    const writes = Array.from({ length: 1500 }, (_, i) => createPillar(store, `q${i}`));
    await Promise.all(writes.map((write) => assertRefused(write, 'unavailable', /locked/u)));
    other.exec('ROLLBACK');
    other.close();
    assert.equal((await createPillar(store, 'p1')).clock.tick, 2);
  });

  test('a reader keeps its snapshot while the writer continues, and releases it afterward', async () => {
    await using store = await openSqliteStore({ path });
    await createPillar(store, 'p1');
    const other = new DatabaseSync(path, { readOnly: true });
    other.exec('BEGIN');
    assert.deepEqual({ ...other.prepare('SELECT tick FROM meta').get() }, { tick: 1 });
    for (let i = 2; i <= 20; i++) await createPillar(store, `p${i}`);
    assert.deepEqual({ ...other.prepare('SELECT tick FROM meta').get() }, { tick: 1 });
    assert.equal((await readSnapshot(store)).clock.tick, 20);
    other.exec('COMMIT');
    await using reader = await openSqliteReader({ path });
    await readSnapshot(reader, ['base']);
    const checkpoint = new DatabaseSync(path);
    assert.equal(
      checkpoint.prepare('PRAGMA wal_checkpoint(TRUNCATE)').get()?.busy,
      0,
      'no reader pins the WAL',
    );
    checkpoint.close();
    other.close();
  });

  test('detects a removed or replaced file, stops writing to it, and reopens it for reading', async () => {
    await using store = await openSqliteStore({ path });
    await using reader = await openSqliteReader({ path });
    await createPillar(store, 'p1');
    await readSnapshot(reader);
    const movedPath = join(folder, 'aside.db');
    renameSync(path, movedPath);
    await assertRefused(createPillar(store, 'p2'), 'unavailable', /does not exist/u);
    await assertRefused(readSnapshot(reader), 'unavailable', /does not exist/u);
    rmSync(`${path}-wal`);
    rmSync(`${path}-shm`);
    await using fresh = await openSqliteStore({ path });
    await createPillar(fresh, 'of the new file');
    await assertRefused(createPillar(store, 'p2'), 'unavailable', /replaced/u);
    assert.deepEqual(
      (await readSnapshot(reader, ['base'])).scopes.get('base')?.map(({ pid }) => pid),
      ['of the new file'],
    );
  });

  test('a reader that saw newer data refuses an older copy restored without a new incarnation', async () => {
    const backup = join(folder, 'backup.db');
    await using reader = await openSqliteReader({ path });
    const store = await openSqliteStore({ path });
    await createPillar(store, 'p1');
    await store[Symbol.asyncDispose]();
    copyFileSync(path, backup);
    const reopened = await openSqliteStore({ path });
    await createPillar(reopened, 'p2');
    await readSnapshot(reader);
    await reopened[Symbol.asyncDispose]();
    for (const suffix of ['', '-wal', '-shm']) rmSync(`${path}${suffix}`, { force: true });
    copyFileSync(backup, path);
    await assertRefused(readSnapshot(reader), 'unavailable', /clock went back/u);
    await using _restored = await openSqliteStore({ path, newIncarnation: true });
    assert.deepEqual(
      (await readSnapshot(reader, ['base'])).scopes.get('base')?.map(({ pid }) => pid),
      ['p1'],
    );
  });
});
