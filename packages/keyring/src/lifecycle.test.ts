import assert from 'node:assert/strict';
import { createSecretKey, randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { KEY_USES_PER_COUNTER_BYTE, openKeyring } from './keyring.ts';
import { createFolderState } from './state/folder.ts';
import { toRootKey } from './versions.ts';

const root = toRootKey(createSecretKey(randomBytes(32)));
const UNDO_MS = 60_000;

/** A keyring with a retired version 1 and an active version 2. */
async function createFixture() {
  const dir = await tempDir('lifecycle');
  const clock = { ms: 1_700_000_000_000 };
  const open = () =>
    openKeyring({
      state: createFolderState(dir.path),
      name: 'pillars',
      root,
      prepublishMs: 1000,
      nowMs: () => clock.ms,
    });
  const ring = await open();
  await ring.rotate();
  clock.ms += 1000;
  return {
    clock,
    ring,
    open,
    folder: path.join(dir.path, 'keyring'),
    [Symbol.asyncDispose]: () => dir[Symbol.asyncDispose](),
  };
}

type Ring = Awaited<ReturnType<typeof openKeyring>>;
const listStates = (ring: Ring) => ring.versions().map(({ version, state }) => `${version} ${state}`);
const listUsableVersions = (ring: Ring) =>
  [1, 2].filter((version) => ring.find(`pillars-v${version}`) !== undefined);
const assertRefused = (work: Promise<unknown>, code: string, message: RegExp) =>
  assert.rejects(work, { code, message });

test('versions below the minimum cannot decrypt until it is lowered', async () => {
  await using fixture = await createFixture();
  const replica = await fixture.open();
  await fixture.ring.setMinVersion(2);
  assert.deepEqual(listUsableVersions(fixture.ring), [2]);
  await replica.refresh();
  assert.deepEqual([listUsableVersions(replica), replica.minVersion()], [[2], 2]);
  assert.deepEqual(listUsableVersions(await fixture.open()), [2]);
  await replica.setMinVersion(1);
  await fixture.ring.refresh();
  assert.deepEqual(listUsableVersions(fixture.ring), [1, 2]);
});

test('refuses to bar or destroy an active, pending or unknown version', async () => {
  await using fixture = await createFixture();
  await fixture.ring.rotate();
  await assertRefused(fixture.ring.setMinVersion(3), 'bad_request', /version 2 still encrypts/u);
  await assertRefused(fixture.ring.setMinVersion(9), 'not_found', /no such version/u);
  for (const [version, reason] of [
    [1, /can still decrypt/u],
    [2, /is active/u],
    [3, /is prepublished/u],
  ] as const)
    await assertRefused(fixture.ring.destroy(version, UNDO_MS), 'conflict', reason);
  await assertRefused(fixture.ring.destroy(4, UNDO_MS), 'not_found', /no such version/u);
  await assertRefused(fixture.ring.undestroy(1), 'conflict', /not destroyed/u);
  assert.deepEqual(
    [listStates(fixture.ring), listUsableVersions(fixture.ring)],
    [
      ['1 retired', '2 active', '3 prepublished'],
      [1, 2],
    ],
  );
});

test('a destroyed version can be restored until it is erased', async () => {
  await using fixture = await createFixture();
  const { ring, clock } = fixture;
  const file = path.join(fixture.folder, 'pillars', 'v000001.json');
  await ring.setMinVersion(2);
  const destroyedVersion = await ring.destroy(1, UNDO_MS);
  assert.deepEqual(
    [destroyedVersion.state, destroyedVersion.erase_after_ms],
    ['destroyed', clock.ms + UNDO_MS],
  );
  await assertRefused(ring.destroy(1, UNDO_MS), 'conflict', /is destroyed/u);
  // Lowering the minimum version doesn't bring it back.
  await ring.setMinVersion(1);
  assert.deepEqual(listUsableVersions(ring), [2]);
  clock.ms += UNDO_MS - 1;
  assert.deepEqual(await ring.eraseDue(), []);
  await ring.undestroy(1);
  assert.deepEqual(
    [listStates(await fixture.open()), listUsableVersions(ring)],
    [
      ['1 retired', '2 active'],
      [1, 2],
    ],
  );

  await ring.setMinVersion(2);
  await ring.destroy(1, UNDO_MS);
  clock.ms += UNDO_MS;
  await ring.undestroy(1);
  assert.deepEqual(await ring.eraseDue(), [], 'an overdue erasure can be stopped too');
  await ring.destroy(1, 0);
  const replica = await fixture.open();
  assert.equal(replica.isErased(1), false);
  assert.deepEqual(
    (await ring.eraseDue()).map(({ kid }) => kid),
    ['pillars-v1'],
  );
  assert.match(await readFile(file, 'utf8'), /"sealed":null/u);
  await replica.refresh();
  assert.equal(replica.isErased(1), true);
  assert.deepEqual(await replica.eraseDue(), []);
  await assertRefused(replica.undestroy(1), 'conflict', /is gone/u);
  assert.deepEqual(listStates(await fixture.open()), ['1 destroyed', '2 active']);
});

test('an undo period restarts once, on every replica, and only for an earlier destruction', async () => {
  await using fixture = await createFixture();
  const { ring, clock } = fixture;
  await ring.setMinVersion(2);
  const destroyed = await ring.destroy(1, UNDO_MS);
  assert.deepEqual(await ring.restartUndoPeriods(async () => clock.ms, 2 * UNDO_MS), []);
  const staleReplica = await fixture.open();
  clock.ms += 5 * UNDO_MS;
  const restoredMs = clock.ms;
  assert.deepEqual(await ring.restartUndoPeriods(async () => restoredMs, UNDO_MS), [
    { ...destroyed, erase_after_ms: restoredMs + UNDO_MS },
  ]);
  await assertRefused(staleReplica.eraseDue(), 'conflict', /not due/u);
  clock.ms += UNDO_MS;
  assert.deepEqual(await ring.restartUndoPeriods(async () => restoredMs, UNDO_MS), []);
  assert.equal((await ring.eraseDue()).length, 1);
  assert.deepEqual(await ring.restartUndoPeriods(() => assert.fail('no erasure is pending'), UNDO_MS), []);
});

test('finishes an erasure that a killed process left incomplete', async () => {
  await using fixture = await createFixture();
  const { ring, clock } = fixture;
  const file = path.join(fixture.folder, 'pillars', 'v000001.json');
  await ring.setMinVersion(2);
  await ring.destroy(1, 0);
  const before = await readFile(file, 'utf8');
  await ring.eraseDue();
  // Simulate a crash between recording the decision and erasing the file.
  await writeFile(file, before);
  clock.ms += 1;
  const next = await fixture.open();
  assert.deepEqual(listUsableVersions(next), [2]);
  assert.equal((await next.eraseDue()).length, 1);
  assert.match(await readFile(file, 'utf8'), /"sealed":null/u);
});

test('only one of several concurrent decisions takes effect', async () => {
  await using fixture = await createFixture();
  const rings = [fixture.ring, await fixture.open(), await fixture.open()];
  const results = await Promise.allSettled(rings.map((ring) => ring.setMinVersion(2)));
  assert.ok(results.some(({ status }) => status === 'fulfilled'));
  for (const result of results)
    if (result.status === 'rejected') assert.equal(result.reason.code, 'conflict');
  for (const ring of rings) await ring.refresh();
  assert.deepEqual(
    rings.map((ring) => ring.minVersion()),
    [2, 2, 2],
  );
  await rings[0]?.destroy(1, UNDO_MS);
  fixture.clock.ms += UNDO_MS - 1;
  const [firstUndo, secondUndo] = await Promise.allSettled([rings[0]?.undestroy(1), rings[1]?.undestroy(1)]);
  assert.equal([firstUndo, secondUndo].filter((result) => result?.status === 'fulfilled').length, 1);
});

test('refuses to start if a decision file is missing or modified, and names it', async () => {
  await using fixture = await createFixture();
  await fixture.ring.setMinVersion(2);
  const file = path.join(fixture.folder, 'pillars.changes', 'c000001.json');
  const text = await readFile(file, 'utf8');
  await writeFile(file, text.replace('"number":1', '"number":2'));
  await assert.rejects(fixture.open(), { code: 'misconfigured', message: /c000001/u });
});

test('refreshes a stale keyring before encrypting', async () => {
  await using fixture = await createFixture();
  const stopped = await fixture.open();
  await fixture.ring.rotate();
  fixture.clock.ms += 1000;
  assert.equal(stopped.active().kid, 'pillars-v2');
  await stopped.prepare(1);
  assert.equal(stopped.active().kid, 'pillars-v3');
});

test('counts encryptions across replicas and never undercounts', async () => {
  await using fixture = await createFixture();
  const replica = await fixture.open();
  const getUseCounts = () =>
    fixture.ring.versions().map(({ encryptions }) => encryptions / KEY_USES_PER_COUNTER_BYTE);
  assert.deepEqual(getUseCounts(), [0, 0]);
  await fixture.ring.prepare(10);
  await fixture.ring.prepare(KEY_USES_PER_COUNTER_BYTE - 10);
  assert.deepEqual(getUseCounts(), [0, 1]);
  await fixture.ring.prepare(1);
  await Promise.all(Array.from({ length: 4 }, () => replica.prepare(KEY_USES_PER_COUNTER_BYTE / 2)));
  assert.deepEqual(getUseCounts(), [0, 4]);
  await (await fixture.open()).prepare(1);
  assert.deepEqual(getUseCounts(), [0, 5]);
});
