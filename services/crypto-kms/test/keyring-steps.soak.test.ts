import assert from 'node:assert/strict';
import { createSecretKey, randomBytes } from 'node:crypto';
import { cp } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { ColonnadeError, encodeTree, zEnc } from '@colonnade/contracts';
import {
  createFolderState,
  type Keyring,
  openKeyring,
  openValue,
  sealValue,
  toRootKey,
} from '@colonnade/keyring';
import { ignoreMissing } from '@colonnade/service-kit/ignore-missing';
import { bundleFixture } from '@colonnade/test-support/bundle-fixture';
import { type KillPoint, killAtEachStep, runKillable } from '@colonnade/test-support/die-at';
import { type TempDir, tempDir } from '@colonnade/test-support/temp';
import type { Value } from '@colonnade/value';
import {
  KEYRING_ACTIONS,
  type KeyringActionName,
  runKeyringAction,
  type STARTUP_ACTIONS,
  UNDO_MS,
} from './keyring-actions.ts';

const program = await bundleFixture(path.join(import.meta.dirname, 'fixtures', 'keyring-act.ts'));
const ROOT = randomBytes(32).toString('hex');
const NEXT_ROOT = randomBytes(32).toString('hex');
const rootKey = (hex: string) => toRootKey(createSecretKey(Buffer.from(hex, 'hex')));
const AAD = 'root:root:base:db';
const START_MS = 1_700_000_000_000;
/** If an action makes fewer changes than this, the test isn't observing all of its steps. */
const MIN_CHANGES = 3;

type Name = KeyringActionName | (typeof STARTUP_ACTIONS)[number];
type Case = {
  name: Name;
  /** The actions to perform first, in order. */
  given: readonly KeyringActionName[];
  /** The time between the last of those actions and this one. */
  laterMs?: number;
  /** The expected versions, their states and the minimum version after the action. */
  ends: string;
};

const CASES: readonly Case[] = [
  { name: 'first', given: [], ends: '1 active; 1' },
  { name: 'rotate', given: [], ends: '1 retired, 2 active, 3 prepublished; 1' },
  { name: 'claim', given: [], ends: '1 retired, 2 active; 1' },
  { name: 'min-version', given: [], ends: '1 retired, 2 active; 2' },
  { name: 'lower', given: ['min-version'], ends: '1 retired, 2 active; 1' },
  { name: 'destroy', given: ['min-version'], ends: '1 destroyed, 2 active; 2' },
  { name: 'undestroy', given: ['min-version', 'destroy'], ends: '1 retired, 2 active; 2' },
  { name: 'erase', given: ['min-version', 'destroy'], laterMs: UNDO_MS, ends: '1 destroyed, 2 active; 2' },
  { name: 'root-key', given: [], ends: '1 retired, 2 active; 1' },
];

const describeKeyring = (ring: Keyring) =>
  `${ring
    .versions()
    .map(({ version, state }) => `${version} ${state}`)
    .join(', ')}; ${ring.minVersion()}`;

describe('killing one of two replicas with -9 at every change it makes to the keyring', () => {
  let dir: TempDir;
  let runs = 0;
  before(async () => {
    dir = await tempDir('steps');
  });
  after(() => dir[Symbol.asyncDispose]());

  /**
   * Creates a folder with version 1 retired, version 2 active and a value encrypted with each. For `first`, it creates
   * nothing.
   */
  async function prepare({ name, given, laterMs = 0 }: Case) {
    const stateDir = path.join(dir.path, `given-${name}`);
    const clock = { ms: START_MS };
    const sealed: { kid: string; value: Value }[] = [];
    if (name === 'first') return { stateDir, nowMs: clock.ms, sealed };
    const options = {
      state: createFolderState(stateDir),
      name: 'pillars',
      root: rootKey(ROOT),
      prepublishMs: 1000,
      nowMs: () => clock.ms,
    };
    const ring = await openKeyring(options);
    const seal = () => {
      const { kid } = ring.active();
      sealed.push({ kid, value: encodeTree(zEnc, sealValue(ring, AAD, `under ${kid}`)) });
    };
    seal();
    await ring.rotate();
    clock.ms += 1000;
    seal();
    for (const action of given) await KEYRING_ACTIONS[action](ring);
    clock.ms += laterMs;
    return { stateDir, nowMs: clock.ms, sealed };
  }

  type World = Awaited<ReturnType<typeof prepare>> & { root: string; oldRoot: string };
  const buildOptions = (world: World, stateDir: string) => ({
    state: createFolderState(stateDir),
    name: 'pillars',
    prepublishMs: 1000,
    nowMs: () => world.nowMs,
    root: rootKey(world.root),
    oldRoot: world.oldRoot === '' ? undefined : rootKey(world.oldRoot),
  });

  /** Checks that every replica can decrypt with each usable version, and encrypts with the active one. */
  async function checkReplicas(rings: readonly Keyring[], { sealed }: World, label: string): Promise<void> {
    for (const ring of rings) {
      await ring.prepare(1);
      const versions = ring.versions();
      const minVersion = ring.minVersion();
      const { kid: active } = ring.active();
      assert.equal(versions.findLast(({ state }) => state === 'active')?.kid, active, label);
      assert.equal(openValue(ring, AAD, encodeTree(zEnc, sealValue(ring, AAD, 'new'))), 'new', label);
      for (const { kid, value } of sealed) {
        const { version, state } =
          versions.find((candidate) => candidate.kid === kid) ?? assert.fail(`${label}: ${kid} is gone`);
        const canOpen = version >= minVersion && state !== 'destroyed';
        if (canOpen) assert.equal(openValue(ring, AAD, value), `under ${kid}`, label);
        else assert.throws(() => openValue(ring, AAD, value), { code: 'kid_unknown' }, label);
      }
    }
    const [first, second] = rings.map(describeKeyring);
    assert.equal(first, second ?? first, label);
  }

  /**
   * Runs the action and kills it at one step.
   * @returns whether the action finished first
   */
  async function killAtStep(
    testCase: Case,
    world: World,
    step: number,
    when: KillPoint['when'],
  ): Promise<boolean> {
    runs += 1;
    const label = `${testCase.name}, killed ${when} change ${step}`;
    const stateDir = path.join(dir.path, `run-${runs}`);
    if (testCase.name !== 'first') await cp(world.stateDir, stateDir, { recursive: true });
    // A second replica that was already running. If the root key changes, it keeps using the keys that it has loaded.
    const otherReplica =
      testCase.name === 'first'
        ? undefined
        : await openKeyring(buildOptions({ ...world, root: ROOT, oldRoot: '' }, stateDir));
    const killPoint = JSON.stringify({ step, when, below: stateDir });
    const args = [killPoint, testCase.name, stateDir, world.root, world.oldRoot, String(world.nowMs)];
    const isDone = await runKillable(program, path.join(dir.path, 'order'), args);

    const copy = `${stateDir}-backup`;
    await cp(stateDir, copy, { recursive: true }).catch(ignoreMissing);
    const next = await openKeyring(buildOptions(world, stateDir));
    await otherReplica?.refresh();
    await checkReplicas(otherReplica === undefined ? [next] : [next, otherReplica], world, label);
    // A copy taken at that moment must work as a backup.
    await checkReplicas([await openKeyring(buildOptions(world, copy))], world, `${label}, the backup`);

    await runKeyringAction(testCase.name, buildOptions(world, stateDir)).catch((error: ColonnadeError) => {
      // The action had already completed, so repeating it is a conflict.
      assert.ok(error instanceof ColonnadeError && error.code === 'conflict', `${label}: ${String(error)}`);
    });
    await Promise.all([next.refresh(), otherReplica?.refresh()]);
    const rings = otherReplica === undefined ? [next] : [next, otherReplica];
    await checkReplicas(rings, world, `${label}, done again`);
    // The keyring must also open without the old root key.
    rings.push(await openKeyring(buildOptions({ ...world, oldRoot: '' }, stateDir)));
    assert.deepEqual(
      rings.map(describeKeyring),
      rings.map(() => testCase.ends),
      `${label}, done again`,
    );
    return isDone;
  }

  for (const testCase of CASES)
    test(`${testCase.name}: the keyring opens, nothing is lost, and the action can be repeated`, async () => {
      const isMove = testCase.name === 'root-key';
      const world = {
        ...(await prepare(testCase)),
        root: isMove ? NEXT_ROOT : ROOT,
        oldRoot: isMove ? ROOT : '',
      };
      const changes = await killAtEachStep((step, when) => killAtStep(testCase, world, step, when));
      assert.ok(changes >= MIN_CHANGES, `${testCase.name} makes ${changes} changes`);
    });
});

/** The process may have been killed before it created anything. */
