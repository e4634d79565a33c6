import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, describe, test } from 'node:test';
import { type EstateStore, type Mutation, openSqliteStore } from '@colonnade/estate-store';
import { waitFor } from '@colonnade/test-support/wait-for';

const buildMarker = (i: number) => `<<exposed-${String(i).padStart(4, '0')}>>`;
/** A deterministic pseudorandom number. */
const scatter = (i: number) => Math.imul((i ^ (i >>> 16)) + 1, 0x45d9f3b) >>> 8;
/** These sizes make SQLite move cells between pages, which leaves copies that no deletion clears. */
const buildText = (i: number, round: number) =>
  buildMarker(i) + 'x'.repeat(scatter(i * 2 + round) % (900 + round * 1600));
const PILLARS = 600;

describe('a purge leaves no trace of the values in the files', () => {
  let folder = '';
  let path = '';

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'colonnade-purge-'));
    path = join(folder, 'estate.db');
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  const write = (store: EstateStore, mutations: readonly Mutation[]) =>
    store.write({ mutations, events: [], by: 'ada', atMs: 1 });
  const writeForEachPillar = (store: EstateStore, buildMutation: (i: number) => Mutation) =>
    Promise.all(Array.from({ length: PILLARS }, (_, i) => write(store, [buildMutation(i)])));
  const findFilesContaining = (text: string) =>
    readdirSync(folder).filter((file) => readFileSync(join(folder, file)).includes(text));
  const toPid = (i: number) => `p${scatter(i)}-${i}`;
  const createPillar = (i: number): Mutation => {
    const target = { tgtType: 'root', tgtId: 'root', pillarenv: 'base', isSecret: false } as const;
    const pid = toPid(i);
    return { kind: 'pillar.create', record: { ...target, pid, name: pid, value: buildText(i, 0) } };
  };
  const seedEstate = async (store: EstateStore) => {
    await writeForEachPillar(store, createPillar);
    await writeForEachPillar(store, (i) => ({ ...update(i), value: buildText(i, 1), isSecret: false }));
  };
  const update = (i: number) =>
    ({
      kind: 'pillar.update',
      pid: toPid(i),
      expectTick: undefined,
      value: 'sealed',
      isSecret: true,
    }) as const;

  test('for pillars that became secrets, while the store is open and without affecting other pillars', async () => {
    await using store = await openSqliteStore({ path });
    await seedEstate(store);
    assert.deepEqual(findFilesContaining('<<exposed-').length > 0, true);
    const sealed = Array.from({ length: PILLARS - 1 }, (_, i) => update(i + 1));
    await write(store, sealed);
    for (let i = 1; i < PILLARS; i++)
      assert.deepEqual(findFilesContaining(buildMarker(i)), [], buildMarker(i));
    assert.equal((await store.getPillar(toPid(0)))?.value, buildText(0, 1));
  });

  test('for deleted pillars', async () => {
    await using store = await openSqliteStore({ path });
    await seedEstate(store);
    await writeForEachPillar(store, (i) => ({ kind: 'pillar.delete', pid: toPid(i), expectTick: undefined }));
    const purges = Array.from({ length: PILLARS }, (_, i) => ({
      kind: 'pillar.purgeHistory' as const,
      pid: toPid(i),
    }));
    await write(store, purges);
    assert.deepEqual(findFilesContaining('<<exposed-'), []);
  });

  test('once a blocking reader is gone, without another write', async () => {
    await using store = await openSqliteStore({ path, busyTimeoutMs: 50 });
    await write(store, [createPillar(0)]);
    using reader = new DatabaseSync(path, { readOnly: true });
    reader.exec('BEGIN');
    reader.prepare('SELECT count(*) FROM pillars').get();
    await write(store, [update(0)]);
    assert.notDeepEqual(findFilesContaining(buildMarker(0)), [], 'the reader did not block the purge');
    reader.exec('COMMIT');
    await waitFor('nothing to be left', () => findFilesContaining(buildMarker(0)).length === 0);
  });

  test('after a restart, if a reader blocked the scrub until then', async () => {
    const store = await openSqliteStore({ path, busyTimeoutMs: 50 });
    await seedEstate(store);
    const reader = new DatabaseSync(path, { readOnly: true });
    reader.exec('BEGIN');
    reader.prepare('SELECT count(*) FROM pillars').get();
    await writeForEachPillar(store, update);
    assert.ok(findFilesContaining('<<exposed-').length > 0, 'the reader did not block the purge');
    await store[Symbol.asyncDispose]();
    reader.exec('COMMIT');
    reader.close();
    await using reopened = await openSqliteStore({ path });
    await reopened.ping();
    await waitFor('nothing to be left', () => findFilesContaining('<<exposed-').length === 0);
  });
});
