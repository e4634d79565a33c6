import assert from 'node:assert/strict';
import { createSecretKey, randomBytes } from 'node:crypto';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { type KeyringOptions, openKeyring } from './keyring.ts';
import { createFolderState } from './state/folder.ts';
import { sealKey, toRootKey, unsealKey } from './versions.ts';

const createRootKey = () => toRootKey(createSecretKey(randomBytes(32)));
const root = createRootKey();
const YEAR_MS = 365 * 86_400_000;

async function createFixture() {
  const dir = await tempDir('keyring');
  const clock = { ms: 1_700_000_000_000 };
  const buildOptions = (overrides: Partial<KeyringOptions> = {}): KeyringOptions => ({
    state: createFolderState(dir.path),
    name: 'pillars',
    root,
    prepublishMs: 1000,
    nowMs: () => clock.ms,
    ...overrides,
  });
  return {
    clock,
    folder: path.join(dir.path, 'keyring', 'pillars'),
    open: (overrides?: Partial<KeyringOptions>) => openKeyring(buildOptions(overrides)),
    [Symbol.asyncDispose]: () => dir[Symbol.asyncDispose](),
  };
}

const listStates = (ring: Awaited<ReturnType<typeof openKeyring>>) =>
  ring.versions().map(({ kid, state }) => `${kid} ${state}`);

test('creates version 1 on the first start and finds it on later ones', async () => {
  await using fixture = await createFixture();
  const ring = await fixture.open();
  assert.deepEqual(listStates(ring), ['pillars-v1 active']);
  const reopened = await fixture.open();
  assert.ok(reopened.active().key.equals(ring.active().key));
  const [file = ''] = await readdir(fixture.folder);
  const text = await readFile(path.join(fixture.folder, file), 'utf8');
  assert.ok(!text.includes(ring.active().key.export().toString('base64')));
});

test('replicas that start together agree on one key', async () => {
  await using fixture = await createFixture();
  const rings = await Promise.all(Array.from({ length: 8 }, () => fixture.open()));
  const [first] = rings;
  for (const ring of rings) assert.ok(ring.active().key.equals(first?.active().key ?? assert.fail()));
});

test('adopts a configured KEK as version 1 and keeps its kid', async () => {
  await using fixture = await createFixture();
  const first = { kid: 'core-kek-v1', key: createSecretKey(randomBytes(32)) };
  const ring = await fixture.open({ initialKek: first });
  assert.deepEqual(listStates(ring), ['core-kek-v1 active']);
  await ring.rotate();
  fixture.clock.ms += 1000;
  assert.deepEqual(listStates(ring), ['core-kek-v1 retired', 'pillars-v2 active']);
  assert.ok((await fixture.open()).find('core-kek-v1')?.key.equals(first.key));
  await fixture.open({ initialKek: first });
  const otherKek = { kid: 'core-kek-v1', key: createSecretKey(randomBytes(32)) };
  await assert.rejects(fixture.open({ initialKek: otherKek }), {
    code: 'misconfigured',
    message: /differs from the one in the keyring/u,
  });
  await assert.rejects(fixture.open({ initialKek: { ...first, kid: 'late' } }), {
    code: 'misconfigured',
    message: /not in the keyring/u,
  });
});

test('distributes a new version before it encrypts, and still decrypts with the old one', async () => {
  await using fixture = await createFixture();
  const ring = await fixture.open();
  const replica = await fixture.open();
  const newVersion = await ring.rotate();
  assert.equal(newVersion.state, 'prepublished');
  assert.equal(ring.active().kid, 'pillars-v1');
  assert.equal(replica.find('pillars-v2'), undefined);
  assert.equal(await replica.refresh(), true);
  assert.equal(await replica.refresh(), false);
  fixture.clock.ms += 999;
  assert.equal(replica.active().kid, 'pillars-v1');
  fixture.clock.ms += 1;
  assert.deepEqual(listStates(replica), ['pillars-v1 retired', 'pillars-v2 active']);
  assert.ok(replica.active().key.equals(ring.active().key));
  assert.ok(replica.find('pillars-v1'));
});

test('only one of several concurrent rotations succeeds', async () => {
  await using fixture = await createFixture();
  const rings = await Promise.all([fixture.open(), fixture.open(), fixture.open()]);
  const results = await Promise.allSettled(rings.map((ring) => ring.rotate()));
  assert.equal(results.filter(({ status }) => status === 'fulfilled').length, 1);
  await assert.rejects(rings[0]?.rotate() ?? assert.fail(), { code: 'conflict' });
  assert.equal((await fixture.open()).versions().length, 2);
});

test('the wrong root key decrypts nothing and changes nothing', async () => {
  await using fixture = await createFixture();
  const ring = await fixture.open();
  await assert.rejects(fixture.open({ root: createRootKey() }), {
    code: 'misconfigured',
    message: /root key/u,
  });
  assert.ok((await fixture.open()).active().key.equals(ring.active().key));
});

test('changing the root key re-encrypts the keys without changing them', async () => {
  await using fixture = await createFixture();
  const ring = await fixture.open();
  await ring.rotate();
  const nextRoot = createRootKey();
  const moved = await fixture.open({ root: nextRoot, oldRoot: root });
  assert.ok(moved.find('pillars-v1')?.key.equals(ring.find('pillars-v1')?.key ?? assert.fail()));
  await assert.rejects(fixture.open(), { code: 'misconfigured' });
  const later = await fixture.open({ root: nextRoot });
  assert.deepEqual(listStates(later), listStates(ring));
  // A replica with the old root key keeps using the keys it has, even after it rereads the folder.
  assert.equal(ring.active().kid, 'pillars-v1');
  const key = ring.active().key;
  assert.equal(await ring.refresh(), true);
  assert.equal(await ring.refresh(), false);
  await ring.prepare(1);
  assert.equal(ring.active().key, key);
  fixture.clock.ms += 1000;
  await ring.prepare(1);
  assert.deepEqual([ring.active().kid, listStates(ring)], ['pillars-v2', listStates(later)]);
});

test('a replica still sees new versions after its clock goes back', async () => {
  await using fixture = await createFixture();
  const ring = await fixture.open();
  const otherRing = await fixture.open();
  fixture.clock.ms += YEAR_MS;
  await ring.prepare(1);
  fixture.clock.ms -= YEAR_MS;
  await otherRing.rotate();
  fixture.clock.ms += 1000;
  await ring.prepare(1);
  assert.equal(ring.active().kid, 'pillars-v2');
});

test('a replica with a replaced root key neither creates a version nor uses one that it cannot decrypt', async () => {
  await using fixture = await createFixture();
  const ring = await fixture.open();
  const nextRoot = createRootKey();
  const moved = await fixture.open({ root: nextRoot, oldRoot: root });
  await assert.rejects(ring.rotate(), { code: 'conflict', message: /another root key/u });
  assert.deepEqual([ring.ageMs(), moved.ageMs()], [undefined, 0]);
  await moved.rotate();
  fixture.clock.ms += 1000;
  await assert.rejects(ring.prepare(1), { code: 'misconfigured', message: /root key/u });
  assert.deepEqual(listStates(await fixture.open({ root: nextRoot })), [
    'pillars-v1 retired',
    'pillars-v2 active',
  ]);
});

test('does not wait for a version created by a clock that is a year fast', async () => {
  await using fixture = await createFixture();
  const ring = await fixture.open();
  const ahead = await fixture.open({ nowMs: () => fixture.clock.ms + YEAR_MS });
  await ahead.rotate();
  await ring.refresh();
  assert.deepEqual([listStates(ring), ring.ageMs()], [['pillars-v1 active', 'pillars-v2 prepublished'], 0]);
  await ring.rotate();
  // The new version blocks both manual and age-based rotation. The replica with the fast clock also switches to it.
  await assert.rejects(ring.rotate(), { code: 'conflict' });
  assert.equal(ring.ageMs(), undefined);
  fixture.clock.ms += 1000;
  await ahead.refresh();
  assert.deepEqual([ring.active().kid, ahead.active().kid, ring.ageMs()], ['pillars-v3', 'pillars-v3', 0]);
  assert.equal((await ring.rotate()).version, 4);
});

test('a replica with a slow clock waits for the pending version, and never creates one that is active immediately', async () => {
  await using fixture = await createFixture();
  const late = await fixture.open({ nowMs: () => fixture.clock.ms - 10 * 60_000 });
  fixture.clock.ms += 20 * 60_000;
  await (await fixture.open()).rotate();
  await assert.rejects(late.rotate(), { code: 'conflict' });
  assert.equal(late.ageMs(), undefined);
});

for (const [label, corrupt] of [
  ['a file of another version', (text: string) => text.replace('"version":1', '"version":2')],
  ['a key under another kid', (text: string) => text.replace('"kid":"pillars-v1"', '"kid":"pillars-v9"')],
  ['half a file', (text: string) => text.slice(0, 60)],
] as const) {
  test(`rejects ${label}, naming the file`, async () => {
    await using fixture = await createFixture();
    await fixture.open();
    const file = path.join(fixture.folder, 'v000001.json');
    const text = await readFile(file, 'utf8');
    const corrupted = corrupt(text);
    assert.notEqual(corrupted, text);
    await writeFile(file, corrupted);
    await assert.rejects(fixture.open(), { code: 'misconfigured', message: /pillars/u });
    assert.equal(await readFile(file, 'utf8'), corrupted);
  });
}

test('refuses to encrypt, and creates no new key, if only an erased version is left', async () => {
  await using fixture = await createFixture();
  await fixture.open();
  const file = path.join(fixture.folder, 'v000001.json');
  const version = JSON.parse(await readFile(file, 'utf8'));
  await writeFile(file, JSON.stringify({ ...version, sealed: null, destroyed_at_ms: fixture.clock.ms }));
  const ring = await fixture.open();
  await ring.prepare(1);
  assert.throws(() => ring.active(), { code: 'key_not_configured' });
  assert.deepEqual(await readdir(fixture.folder), ['v000001.json']);
});

test('refuses a key of the wrong length, even if the root key encrypted it', () => {
  const sealed = sealKey(root, 'pillars', randomBytes(16));
  assert.throws(() => unsealKey(root, 'pillars', sealed), {
    code: 'misconfigured',
    message: /not a valid encrypted key/u,
  });
});
