import assert from 'node:assert/strict';
import { createSecretKey, randomBytes } from 'node:crypto';
import { cp, readFile, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { after, before, type TestContext, test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import {
  type Enc,
  encodeTree,
  kmsDestroyKey,
  kmsIssueTaskToken,
  kmsJwks,
  kmsListKeys,
  kmsRevealSecret,
  kmsRotateKey,
  kmsSeal,
  kmsSetMinVersion,
  kmsUndestroyKey,
  rootTarget,
  zEnc,
} from '@colonnade/contracts';
import { createFolderState, moveToStream, openKeyring, toRootKey } from '@colonnade/keyring';
import { waitFor } from '@colonnade/test-support/wait-for';
import { decodeProtectedHeader } from 'jose';
import { assertRejectsWithCode, call, type PreparedKms, prepareKms } from './support.ts';

let kms: PreparedKms;
let api: Bus;
before(async () => {
  kms = await prepareKms();
  api = await kms.bus.connectAs('pillar-api');
});
after(() => kms[Symbol.asyncDispose]());

const ROOT = { KMS_ROOT_KEY_B64: randomBytes(32).toString('base64'), KMS_KEY_PREPUBLISH_S: '1' };
const context = {
  tgt_type: rootTarget.tgtType,
  tgt_id: rootTarget.tgtId,
  pillarenv: rootTarget.pillarenv,
  name: 'x',
};

async function seal(): Promise<Enc> {
  const { items } = await api.request(kmsSeal, { items: [{ context, value: 'kept' }] }, call());
  assert.ok(items[0]?.ok);
  return items[0].result;
}

async function open(enc: Enc): Promise<unknown> {
  const request = await kms.withAdminGrant(kmsRevealSecret, { context, enc: encodeTree(zEnc, enc) });
  return (await api.request(kmsRevealSecret, request, call())).value;
}

const rotate = async (name = 'pillars') =>
  api.request(kmsRotateKey, await kms.withAdminGrant(kmsRotateKey, { name }), call());

const listVersions = async (key = 'pillars') =>
  (await api.request(kmsListKeys, {}, call())).keys.find(({ name }) => name === key)?.versions ?? [];

/**
 * Freezes the wall clock so that a new version stays prepublished.
 * @returns a function that resumes the clock
 */
function freezeClock(t: TestContext): () => void {
  const { now } = Date;
  const frozenMs = now();
  let behindMs: number | undefined;
  t.mock.method(Date, 'now', () => (behindMs === undefined ? frozenMs : now() - behindMs));
  // Resume from the frozen time, because a jump would skip the period in which replicas load the version.
  return () => {
    behindMs = now() - frozenMs;
  };
}

test('reports that there is no keyring without a root key', async () => {
  await using _service = await kms.start();
  assert.deepEqual((await api.request(kmsListKeys, {}, call())).keys, []);
  await assertRejectsWithCode(rotate(), 'conflict');
});

test('adopts the configured KEK as version 1, and both replicas decrypt its values after a rotation', async (t) => {
  const releaseClock = freezeClock(t);
  const before = await (async () => {
    await using _service = await kms.start();
    return await seal();
  })();
  await using _first = await kms.start(ROOT);
  await using _second = await kms.start(ROOT);
  assert.equal((await seal()).$enc.kid, 'core-kek-v1');
  const rotated = await rotate();
  assert.equal(rotated.version.state, 'prepublished');
  await assertRejectsWithCode(rotate(), 'conflict');
  releaseClock();
  // The replicas take turns answering, so a value that one encrypts with the new key is decrypted by the other.
  const sealed = await waitFor('the new key to seal', async () => {
    const enc = await seal();
    return enc.$enc.kid === 'pillars-v2' ? enc : undefined;
  });
  for (let i = 0; i < 20; i += 1) for (const enc of [before, sealed]) assert.equal(await open(enc), 'kept');
  assert.deepEqual(
    (await listVersions()).map(({ kid, state }) => `${kid} ${state}`),
    ['core-kek-v1 retired', 'pillars-v2 active'],
  );
  const record = (await kms.readAuditRecords()).find(({ verb }) => verb === 'key.rotate');
  assert.equal(record?.objectRef?.name, 'pillars');
});

test('the KEK can be unset once it is in the keyring, but a different root key is refused', async () => {
  await using _service = await kms.start({ ...ROOT, PILLARS_KEK_B64: undefined });
  assert.equal(await open(await seal()), 'kept');
  await assert.rejects(kms.start({ ...ROOT, KMS_ROOT_KEY_B64: randomBytes(32).toString('base64') }), {
    code: 'misconfigured',
    message: /root key/u,
  });
});

test('only an admin can rotate a key, and only one that exists', async () => {
  await using _service = await kms.start({ ...ROOT, PILLARS_KEK_B64: undefined });
  const count = (await listVersions()).length;
  await assertRejectsWithCode(
    api.request(kmsRotateKey, { grant: 'x', name: 'pillars' }, call()),
    'unauthorized',
  );
  await assertRejectsWithCode(rotate('other'), 'not_found');
  const otherKeyRequest = await kms.withAdminGrant(kmsRotateKey, { name: 'other' });
  await assertRejectsWithCode(
    api.request(kmsRotateKey, { ...otherKeyRequest, name: 'pillars' }, call()),
    'unauthorized',
  );
  assert.equal((await listVersions()).length, count);
});

test('rotates old keys and erases destroyed ones automatically, and audits both under its own name', async () => {
  await using _service = await kms.start({
    ...ROOT,
    PILLARS_KEK_B64: undefined,
    KMS_KEY_MAX_AGE_S: '1',
    KMS_KEY_UNDO_S: '0',
  });
  const count = (await listVersions()).length;
  await waitFor('two more versions', async () => (await listVersions()).length >= count + 2, {
    limitMs: 20_000,
  });
  const barred = await kms.withAdminGrant(kmsSetMinVersion, { name: 'pillars', version: 2 });
  await api.request(kmsSetMinVersion, barred, call());
  await api.request(
    kmsDestroyKey,
    await kms.withAdminGrant(kmsDestroyKey, { name: 'pillars', version: 1 }),
    call(),
  );
  const listAutomaticActions = async () =>
    (await kms.readAuditRecords())
      .filter(({ user, objectRef }) => user.username === 'crypto-kms' && objectRef?.resource === 'keys')
      .map(({ verb, objectRef, stage, responseStatus }) =>
        [verb, objectRef?.name, stage, responseStatus?.code].join(' '),
      );
  const erased = 'key.erase pillars:1 ResponseComplete 200';
  const records = await waitFor('the record of the erasure', async () => {
    const actions = await listAutomaticActions();
    return actions.includes(erased) ? actions : undefined;
  });
  assert.equal(records[records.indexOf(erased) - 1], 'key.erase pillars:1 RequestReceived ');
  for (const stage of ['RequestReceived ', 'ResponseComplete 200'])
    assert.ok(
      records.filter((record) => record === `key.rotate pillars ${stage}`).length >= 2,
      String(records),
    );
});

test('a restore restarts the undo period of a destroyed version, but a restart does not', async () => {
  const original = path.join(kms.dir, 'original');
  const restored = path.join(kms.dir, 'restored');
  const rootKey = createSecretKey(ROOT.KMS_ROOT_KEY_B64, 'base64');
  const options = { name: 'pillars', root: toRootKey(rootKey), prepublishMs: 0 };
  const keyring = await openKeyring({ ...options, state: createFolderState(original) });
  await keyring.rotate();
  await keyring.setMinVersion(2);
  await keyring.destroy(1, 0);
  const startAndWaitForErasure = async (dir: string) => {
    await using _service = await kms.start({ ...ROOT, PILLARS_KEK_B64: undefined, KMS_STATE_DIR: dir });
    const file = path.join(dir, 'keyring/pillars/v000001.json');
    const [before] = keyring.versions();
    return await waitFor('the erasure or its postponement', async () => {
      if ((await readFile(file, 'utf8')).includes('"sealed":null')) return 'erased';
      const [version] = await listVersions();
      assert.equal(version?.destroyed_at_ms, before?.destroyed_at_ms);
      return version?.erase_after_ms === before?.erase_after_ms ? undefined : 'postponed';
    });
  };
  // File times are coarser than the clock.
  await waitFor('a copy that is newer than the destruction', async () => {
    await rm(restored, { recursive: true, force: true });
    await cp(original, restored, { recursive: true, preserveTimestamps: true });
    return (await stat(restored)).birthtimeMs > (keyring.versions()[0]?.destroyed_at_ms ?? 0) + 1;
  });

  assert.equal(await startAndWaitForErasure(original), 'erased');
  assert.equal(await startAndWaitForErasure(restored), 'postponed');
  await using _service = await kms.start({ ...ROOT, PILLARS_KEK_B64: undefined, KMS_STATE_DIR: restored });
  const undo = await kms.withAdminGrant(kmsUndestroyKey, { name: 'pillars', version: 1 });
  assert.equal((await api.request(kmsUndestroyKey, undo, call())).version.state, 'retired');
});

test('with the state in a stream, newer streams restart the undo period, but a newer folder does not', async () => {
  const rootKey = createSecretKey(ROOT.KMS_ROOT_KEY_B64, 'base64');
  const root = toRootKey(rootKey);
  await using original = await prepareKms({ kmsState: true });
  const state = createFolderState(original.stateDir);
  const keyring = await openKeyring({ name: 'pillars', root, prepublishMs: 0, state });
  await keyring.rotate();
  await keyring.setMinVersion(2);
  await keyring.destroy(1, 0);
  await using restored = await prepareKms({ kmsState: true });
  await cp(original.stateDir, restored.stateDir, { recursive: true });
  const startInNewFolder = async (site: PreparedKms) => {
    await moveToStream({ bus: await site.bus.connectAs('crypto-kms'), root, dir: site.stateDir });
    const KMS_STATE_DIR = path.join(site.dir, 'pod');
    await site.start({ ...ROOT, PILLARS_KEK_B64: undefined, KMS_STATE: 'stream', KMS_STATE_DIR });
    return await waitFor(
      'the erasure or its postponement',
      () => /key erased|is postponed/u.exec(site.logLines.join())?.[0],
    );
  };
  assert.equal(await startInNewFolder(original), 'key erased');
  assert.equal(await startInNewFolder(restored), 'is postponed');
});

test('warns at startup if the prepublish delay is too short', async () => {
  const countWarnings = () =>
    kms.logLines.filter((line) => line.includes('KMS_KEY_PREPUBLISH_S is short')).length;
  const before = countWarnings();
  {
    await using _short = await kms.start({ ...ROOT, PILLARS_KEK_B64: undefined });
  }
  assert.equal(countWarnings(), before + 1);
  await using _long = await kms.start({ ...ROOT, PILLARS_KEK_B64: undefined, KMS_KEY_PREPUBLISH_S: '60' });
  assert.equal(countWarnings(), before + 1);
});

test('the identity key is listed, can be rotated manually, and is published before it signs', async (t) => {
  const releaseClock = freezeClock(t);
  await using _service = await kms.start({ ...ROOT, PILLARS_KEK_B64: undefined });
  const countPublished = async () => (await api.request(kmsJwks, {}, call())).keys.length;
  const getSignerKid = async (task: string) => {
    const request = await kms.withAdminGrant(kmsIssueTaskToken, { task, template: 'deploy' });
    return decodeProtectedHeader((await api.request(kmsIssueTaskToken, request, call())).token).kid;
  };
  assert.deepEqual(
    (await listVersions('identity')).map(({ kid, state }) => `${kid} ${state}`),
    ['identity-v1 active'],
  );
  const count = await countPublished();
  const first = await getSignerKid('t1');
  assert.equal((await rotate('identity')).version.state, 'prepublished');
  assert.deepEqual([await countPublished(), await getSignerKid('t2')], [count + 2, first]);
  await assertRejectsWithCode(rotate('identity'), 'conflict');
  releaseClock();
  await waitFor('the next key to sign', async () => (await getSignerKid('t3')) !== first);
  assert.deepEqual(
    (await listVersions('identity')).map(({ kid, state }) => `${kid} ${state}`),
    ['identity-v1 retired', 'identity-v2 active'],
  );
  assert.equal(await countPublished(), count + 2);
  const records = (await kms.readAuditRecords()).filter(({ verb }) => verb === 'key.rotate');
  assert.ok(records.some(({ objectRef, user }) => objectRef?.name === 'identity' && user.username !== ''));
});
