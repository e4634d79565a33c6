import assert from 'node:assert/strict';
import { createSecretKey, randomBytes } from 'node:crypto';
import path from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import {
  type Enc,
  encodeTree,
  generateServiceEnrollmentId,
  KMS_SNAPSHOT_SUBJECT,
  KMS_STATE_STREAM,
  kmsCreateEnrollment,
  kmsDecryptForWorkload,
  kmsEnroll,
  kmsJwks,
  kmsRevealSecret,
  kmsRotateKey,
  kmsSeal,
  kmsVerifySuppliedCiphertext,
  LIMITS,
  rootTarget,
  zEnc,
} from '@colonnade/contracts';
import type { ReplicaOptions } from '@colonnade/keyring';
import { moveToFolder, moveToStream, openStateDir, openStreamState, toRootKey } from '@colonnade/keyring';
import { waitFor } from '@colonnade/test-support/wait-for';
import { z } from 'zod';
import {
  listSnapshotKeys,
  type StateSnapshot,
  unsealSnapshot,
} from '../../../packages/keyring/src/state/snapshot.ts';
import { decodeSnapshot } from '../../../packages/keyring/src/state/snapshot-stream.ts';
import { openRevocationStore } from '../src/spent-tokens.ts';
import { openPendingEnrollmentStore } from '../src/workloads/tokens.ts';
import { assertRejectsWithCode, call, type PreparedKms, prepareKms } from './support.ts';

const rootBytes = randomBytes(32);
const root = toRootKey(createSecretKey(rootBytes));
const otherRoot = toRootKey(createSecretKey(randomBytes(32)));
const zText = z.string();
const context = {
  tgt_type: rootTarget.tgtType,
  tgt_id: rootTarget.tgtId,
  pillarenv: rootTarget.pillarenv,
  name: 'x',
};

let kms: PreparedKms;
let bus: Bus;
let api: Bus;
beforeEach(async () => {
  kms = await prepareKms({ kmsState: true });
  bus = await kms.bus.connectAs('crypto-kms');
  api = await kms.bus.connectAs('pillar-api');
});
afterEach(() => kms[Symbol.asyncDispose]());

function buildHostOptions(name: string, overrides: Partial<ReplicaOptions> = {}): ReplicaOptions {
  const dir = path.join(kms.dir, name);
  openStateDir(dir);
  return { bus, root, dir, ...overrides };
}

async function openTwoHosts() {
  await moveToStream(buildHostOptions('a'), { isNew: true });
  return [
    await openStreamState(buildHostOptions('a')),
    await openStreamState(buildHostOptions('b')),
  ] as const;
}

const start = (name: string, KMS_STATE: string) =>
  kms.start({
    KMS_STATE,
    KMS_STATE_DIR: buildHostOptions(name).dir,
    KMS_ROOT_KEY_B64: rootBytes.toString('base64'),
    KMS_KEY_PREPUBLISH_S: '1',
  });
const readSnapshots = async () =>
  (await bus.readEntries(KMS_STATE_STREAM, 0)).filter(({ subject }) => subject === KMS_SNAPSHOT_SUBJECT);

async function seal(): Promise<Enc> {
  const { items } = await api.request(kmsSeal, { items: [{ context, value: 'kept' }] }, call());
  assert.ok(items[0]?.ok);
  return items[0].result;
}

async function assertOpensOnce(enc: Enc): Promise<void> {
  const request = await kms.withAdminGrant(kmsRevealSecret, { context, enc: encodeTree(zEnc, enc) });
  assert.equal((await api.request(kmsRevealSecret, request, call())).value, 'kept');
  await assertRejectsWithCode(api.request(kmsRevealSecret, request, call()), 'unauthorized');
}

/** Gives a service a collection and a key. Returns a function that asserts that its token decrypts a secret there. */
async function prepareService(service: string): Promise<() => Promise<void>> {
  const workload = { kind: 'service', service } as const;
  const enrollment = { workload, sid: generateServiceEnrollmentId(), lifetime_s: 60 };
  const created = await api.request(
    kmsCreateEnrollment,
    await kms.withAdminGrant(kmsCreateEnrollment, enrollment),
    call(),
  );
  const { token } = await api.request(kmsEnroll, { token: created.token }, call());
  const gift = await kms.withAdminGrant(kmsVerifySuppliedCiphertext, { service, collections: ['web'] });
  await api.request(kmsVerifySuppliedCiphertext, gift, call());
  const inWeb = {
    tgt_type: 'collection',
    tgt_id: 'web',
    pillarenv: 'collection:web;user:ann',
    name: 'pw',
  } as const;
  const [sealed] = (await api.request(kmsSeal, { items: [{ context: inWeb, value: 'kept' }] }, call())).items;
  assert.ok(sealed?.ok);
  const items = [{ context: inWeb, enc: encodeTree(zEnc, sealed.result) }];
  return async () =>
    assert.partialDeepStrictEqual(await api.request(kmsDecryptForWorkload, { token, items }, call()), {
      items: [{ result: 'kept' }],
    });
}

test('keys move from a folder to the stream, rotate on two hosts, and move back', async () => {
  const first = await start('a', 'folder');
  const old = await seal();
  const assertShopReads = await prepareService('shop');
  const jwks = await api.request(kmsJwks, {}, call());
  await first[Symbol.asyncDispose]();
  await assert.rejects(start('a', 'stream'), /is empty: fill it/u);
  await assert.rejects(
    moveToStream(buildHostOptions('a', { root: otherRoot })),
    /encrypted with the root key/u,
  );
  await assert.rejects(moveToStream(buildHostOptions('a'), { isNew: true }), /already holds state/u);
  await assert.rejects(moveToStream(buildHostOptions('b')), /holds no state/u);
  assert.equal(await moveToStream(buildHostOptions('a')), await moveToStream(buildHostOptions('a')));
  await assert.rejects(moveToStream(buildHostOptions('b'), { isNew: true }), /holds another state/u);
  await assert.rejects(start('a', 'folder'), /set KMS_STATE=stream/u);

  const replicas = [await start('a', 'stream'), await start('b', 'stream')];
  await api.request(kmsRotateKey, await kms.withAdminGrant(kmsRotateKey, { name: 'pillars' }), call());
  await waitFor('the new key to seal', async () => (await seal()).$enc.kid === 'pillars-v2');
  const fresh = await seal();
  for (let i = 0; i < 6; i++) for (const enc of [old, fresh]) await assertOpensOnce(enc);
  const assertBillingReads = await prepareService('billing');
  for (const assertReads of [assertShopReads, assertBillingReads]) await assertReads();
  for (const replica of replicas) await replica[Symbol.asyncDispose]();

  await assert.rejects(
    moveToFolder(buildHostOptions('b'), buildHostOptions('a').dir),
    /choose a new folder/u,
  );
  await moveToFolder(buildHostOptions('b'), path.join(kms.dir, 'c'));
  await assert.rejects(start('b', 'stream'), /was moved to a folder/u);
  await using _last = await start('c', 'folder');
  for (const enc of [old, fresh]) await assertOpensOnce(enc);
  for (const assertReads of [assertShopReads, assertBillingReads]) await assertReads();
  assert.deepEqual(await api.request(kmsJwks, {}, call()), jwks);
});

test('concurrent changes on two hosts create once, remove once and count every addition', async () => {
  const [a, b] = await openTwoHosts();
  const replicas = [a, b, a, b];
  const created = await Promise.all(
    replicas.map((replica, index) => replica.create('x', zText, String(index))),
  );
  assert.equal(created.filter(Boolean).length, 1);
  for (const replica of replicas) assert.equal(await replica.read('x', zText), String(created.indexOf(true)));
  assert.equal((await Promise.all(replicas.map((replica) => replica.remove('x')))).filter(Boolean).length, 1);
  await Promise.all(replicas.map((replica) => replica.addToCounter('n', 2)));
  await a.refresh();
  assert.equal(a.readCounter('n'), 8);
  assert.equal((await readSnapshots()).length, 1);
});

test('a revocation and a one-time token take effect on the other host immediately', async () => {
  const [a, b] = await openTwoHosts();
  const id = 'a1'.repeat(16);
  const revocationsA = await openRevocationStore(a, () => 0);
  const revocationsB = await openRevocationStore(b, () => 0);
  assert.equal(await revocationsB.isRevoked(id), false);
  await revocationsA.revoke(id, 1);
  assert.equal(await revocationsB.isRevoked(id), true);
  const issuer = await openPendingEnrollmentStore(a, Date.now);
  const redeemer = await openPendingEnrollmentStore(b, Date.now);
  const { token } = await issuer.create({ kind: 'master', master: 'm1' }, id, 60);
  assert.equal((await redeemer.use(token)).sid, id);
  await assertRejectsWithCode(issuer.use(token), 'unauthorized');
});

test("a rolled-back stream is refused, and can be restored from a host's copy", async () => {
  const [a] = await openTwoHosts();
  const [early] = await readSnapshots();
  assert.ok(early);
  await a.create('x', zText, 'kept');
  await bus.appendEntry(KMS_SNAPSHOT_SUBJECT, early.payload);
  await assert.rejects(a.refresh(), /was rolled back/u);
  const unaware = await openStreamState(buildHostOptions('new'));
  for (const name of ['y', 'z']) await unaware.create(name, zText, '');
  await assert.rejects(openStreamState(buildHostOptions('a')), /was rolled back/u);
  await assert.rejects(moveToStream(buildHostOptions('a')), /--replace/u);
  await moveToStream(buildHostOptions('a'), { replace: true });
  assert.equal(await (await openStreamState(buildHostOptions('b'))).read('x', zText), 'kept');
});

test('the root key can change while a host with the old one keeps running', async () => {
  const [, b] = await openTwoHosts();
  await openStreamState(buildHostOptions('away'));
  await assertRejectsWithCode(openStreamState(buildHostOptions('a', { root: otherRoot })), 'misconfigured');
  await openStreamState(buildHostOptions('a', { root: otherRoot, oldRoot: root }));
  await b.create('x', zText, 'kept');
  assert.equal(
    await (await openStreamState(buildHostOptions('away', { root: otherRoot }))).read('x', zText),
    'kept',
  );
  await assertRejectsWithCode(openStreamState(buildHostOptions('b')), 'misconfigured');
});

/** The old root key can decrypt the key inside any snapshot from before the change. */
async function stealKey(): Promise<() => Promise<StateSnapshot>> {
  const readNewestSnapshot = async () => decodeSnapshot((await readSnapshots()).at(-1));
  const stolen = listSnapshotKeys(unsealSnapshot(await readNewestSnapshot(), { root }));
  return async () => unsealSnapshot(await readNewestSnapshot(), { root }, stolen);
}

test('after the root key changes, the old one cannot decrypt later snapshots', async () => {
  await openTwoHosts();
  const readAsThief = await stealKey();
  const bothRoots = { root: otherRoot, oldRoot: root };
  await openStreamState(buildHostOptions('away'));
  await openStreamState(buildHostOptions('a', bothRoots));
  const b = await openStreamState(buildHostOptions('b', bothRoots));
  await readAsThief();
  const a = await openStreamState(buildHostOptions('a', { root: otherRoot }));
  await b.create('x', zText, 'later');
  await assert.rejects(readAsThief(), /encrypted with the root key/u);
  await a.refresh();
  for (const state of [a, await openStreamState(buildHostOptions('away', { root: otherRoot }))])
    assert.equal(await state.read('x', zText), 'later');
});

test("replacing the snapshot key manually preserves the state and other hosts' copies", async () => {
  const [a] = await openTwoHosts();
  await a.create('x', zText, 'kept');
  const readCurrentKey = async () =>
    unsealSnapshot(decodeSnapshot((await readSnapshots()).at(-1)), { root }).key;
  const before = await readCurrentKey();
  await moveToStream(buildHostOptions('a'), { newKey: true });
  assert.equal(before.equals(await readCurrentKey()), false);
  assert.equal(await (await openStreamState(buildHostOptions('b'))).read('x', zText), 'kept');
});

test('the state can approach its size limit but not exceed it', async () => {
  const [a] = await openTwoHosts();
  const noise = (share: number) => randomBytes(Math.floor(share * LIMITS.kmsStateBytes)).toString('base64');
  await a.create('large', zText, noise(0.9));
  for (let i = 0; i < 3; i++) await a.addToCounter('n', 1);
  await assertRejectsWithCode(a.create('more', zText, noise(0.2)), 'too_large');
  assert.equal((await openStreamState(buildHostOptions('a'))).readCounter('n'), 3);
});
