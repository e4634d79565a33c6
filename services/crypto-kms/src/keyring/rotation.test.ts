import assert from 'node:assert/strict';
import { createSecretKey, randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { ColonnadeError } from '@colonnade/contracts';
import { createFolderState, openKeyring, toRootKey } from '@colonnade/keyring';
import { startJob } from '@colonnade/service-kit/jobs';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type KeyActionAuditor, maintainKey } from './rotation.ts';

const root = toRootKey(createSecretKey(randomBytes(32)));
const record: KeyActionAuditor = (_act, _version, work) => work();
const silent = {
  record,
  dateGuard: { trustedNowMs: Date.now },
  onRotated() {},
  onRefreshed() {},
  onErased() {},
  onUsed() {},
};

test('rotates a key that is old enough, once across all replicas', async () => {
  await using dir = await tempDir('rotation');
  const options = { state: createFolderState(dir.path), name: 'pillars', root, prepublishMs: 200 };
  const rings = await Promise.all([openKeyring(options), openKeyring(options)]);
  const rotatedKids: string[] = [];
  const errors: unknown[] = [];
  await using stack = new AsyncDisposableStack();
  for (const keyring of rings) {
    const onRotated = ({ kid }: { kid: string }) => void rotatedKids.push(kid);
    const run = () => maintainKey({ ...silent, keyring, maxAgeMs: 1000, onRotated });
    stack.use(startJob({ everyMs: 20, run, logFailure: (error) => errors.push(error) }));
  }
  await waitFor('a third version on both', () => rings.every((ring) => ring.active().kid === 'pillars-v3'));
  // Both replicas share one sequence, so no version was created twice.
  assert.deepEqual(rotatedKids.slice(0, 2), ['pillars-v2', 'pillars-v3']);
  assert.equal(new Set(rotatedKids).size, rotatedKids.length);
  assert.deepEqual(errors, []);
});

test('only loads versions from other replicas if there is no maximum age', async () => {
  await using dir = await tempDir('rotation');
  const options = { state: createFolderState(dir.path), name: 'pillars', root, prepublishMs: 0 };
  const localKeyring = await openKeyring(options);
  const otherKeyring = await openKeyring(options);
  const versionCounts: number[] = [];
  const onRefreshed = (versions: readonly unknown[]) => void versionCounts.push(versions.length);
  await otherKeyring.rotate();
  await maintainKey({ ...silent, keyring: localKeyring, maxAgeMs: undefined, onRefreshed });
  assert.equal(localKeyring.active().kid, 'pillars-v2');
  assert.deepEqual(versionCounts, [2]);
});

test('does nothing automatically that cannot be audited', async () => {
  await using dir = await tempDir('rotation');
  const options = { state: createFolderState(dir.path), name: 'pillars', root, prepublishMs: 0 };
  const keyring = await openKeyring(options);
  await keyring.rotate();
  await keyring.setMinVersion(2);
  await keyring.destroy(1, 0);
  const auditedActions: string[] = [];
  let isBusDown = true;
  const recordAction: KeyActionAuditor = (act, version, work) => {
    auditedActions.push(`${act} ${version}`);
    if (isBusDown) throw new ColonnadeError('bus_unavailable', 'the stream is away');
    return work();
  };
  const maintain = () => maintainKey({ ...silent, keyring, maxAgeMs: 0, record: recordAction });
  await assert.rejects(maintain(), { code: 'bus_unavailable' });
  assert.deepEqual(
    keyring.versions().map(({ state, version }) => `${version} ${state}`),
    ['1 destroyed', '2 active'],
  );
  assert.equal((await openKeyring(options)).active().kid, 'pillars-v2');
  assert.deepEqual([...new Set(auditedActions)], ['erase 1']);
  isBusDown = false;
  await maintain();
  assert.equal(keyring.active().kid, 'pillars-v3');
  assert.ok(auditedActions.includes('rotate undefined'));
  const next = await openKeyring(options);
  await assert.rejects(next.undestroy(1), { code: 'conflict', message: /is gone/u });
});

const MINUTE_MS = 60_000;
const HOUR_MS = 3_600_000;
const MONTH_MS = 30 * 86_400_000;

async function scheduleIdentityKey(dir: string) {
  const clock = { ms: 1_800_000_000_000 };
  const nowMs = () => clock.ms;
  const state = createFolderState(dir);
  const keyring = await openKeyring({ state, name: 'identity', root, prepublishMs: MINUTE_MS, nowMs });
  const statesAfter = async (ms: number) => {
    clock.ms += ms;
    await maintainKey({
      ...silent,
      keyring,
      maxAgeMs: MONTH_MS,
      isPublic: true,
      dateGuard: { trustedNowMs: nowMs },
    });
    return keyring.versions().map((version) => version.state);
  };
  return { keyring, statesAfter };
}

test('publishes a scheduled signing key an hour ahead, without making the old one last longer', async () => {
  await using dir = await tempDir('rotation');
  const { statesAfter } = await scheduleIdentityKey(dir.path);
  assert.deepEqual(await statesAfter(MONTH_MS - HOUR_MS - 1), ['active']);
  assert.deepEqual(await statesAfter(1), ['active', 'prepublished']);
  assert.deepEqual(await statesAfter(HOUR_MS), ['active', 'prepublished']);
  assert.deepEqual(await statesAfter(MINUTE_MS), ['retired', 'active']);
});

test('an overdue signing key is rotated once, and a manual rotation overtakes it', async () => {
  await using dir = await tempDir('rotation');
  const { keyring, statesAfter } = await scheduleIdentityKey(dir.path);
  await statesAfter(2 * MONTH_MS);
  assert.deepEqual(await statesAfter(0), ['active', 'prepublished']);
  assert.deepEqual(await statesAfter(10 * MINUTE_MS), ['active', 'prepublished']);
  await keyring.rotate();
  await assert.rejects(keyring.rotate(), { code: 'conflict' });
  assert.deepEqual(await statesAfter(MINUTE_MS), ['retired', 'retired', 'active']);
  await keyring.setMinVersion(3);
  assert.deepEqual(await statesAfter(2 * HOUR_MS), ['retired', 'retired', 'active']);
  assert.equal(keyring.find('identity-v2'), undefined);
});

test('a key that was created under a later date encrypts, and gets a schedule', async () => {
  await using dir = await tempDir('rotation');
  const { keyring, statesAfter } = await scheduleIdentityKey(dir.path);
  assert.deepEqual(await statesAfter(-12 * MONTH_MS), ['retired', 'active']);
  assert.equal(keyring.active().kid, 'identity-v2');
  assert.equal((await statesAfter(0)).length, 2);
  assert.equal((await statesAfter(MONTH_MS + HOUR_MS)).length, 3);
});

test('a wrong date neither erases a version nor brings a barred one back', async () => {
  await using dir = await tempDir('rotation');
  let nowMs = MONTH_MS;
  const keyring = await openKeyring({
    state: createFolderState(dir.path),
    name: 'pillars',
    root,
    prepublishMs: 0,
    nowMs: () => nowMs,
  });
  nowMs = 3 * MONTH_MS;
  await keyring.rotate();
  await keyring.setMinVersion(2);
  await keyring.destroy(1, HOUR_MS);
  nowMs = 12 * MONTH_MS;
  await maintainKey({
    ...silent,
    keyring,
    maxAgeMs: undefined,
    dateGuard: { trustedNowMs: () => undefined },
  });
  nowMs = 2 * MONTH_MS;
  assert.equal(keyring.active().kid, 'pillars-v2');
  assert.equal((await keyring.undestroy(1)).state, 'retired');
});
