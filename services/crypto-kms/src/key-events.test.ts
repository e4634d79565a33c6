import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KeyVersion } from '@colonnade/keyring';
import { computeKeyEvents, type LastPublishedKeyState } from './key-events.ts';

const buildVersion = (number: number, overrides: Partial<KeyVersion> = {}): KeyVersion => ({
  version: number,
  kid: `pillars-v${number}`,
  created_at_ms: number * 100,
  active_from_ms: number * 100,
  state: 'retired',
  destroyed_at_ms: null,
  erase_after_ms: null,
  encryptions: 0,
  ...overrides,
});
const fakeKeyring = (versions: readonly KeyVersion[], minVersion = 1, isErased = false) => ({
  name: 'pillars',
  versions: () => versions,
  minVersion: () => minVersion,
  isErased: (version: number) => isErased && version === 1,
});
const poll = (
  published: LastPublishedKeyState | undefined,
  versions: readonly KeyVersion[],
  minVersion = 1,
  nowMs = 1000,
  isErased = false,
) => {
  const result = computeKeyEvents(published, fakeKeyring(versions, minVersion, isErased), nowMs);
  return { published: result.published, ids: result.events.map(({ id }) => id), events: result.events };
};
const getEventTypes = ({ events }: ReturnType<typeof poll>) => events.map(({ type }) => type.split('.')[2]);

const start = poll(undefined, [buildVersion(1, { state: 'active' })]);

test('emits no events for a key that has no published state', () => {
  assert.deepEqual(start.ids, []);
  assert.deepEqual(poll(start.published, [buildVersion(1, { state: 'active' })]).ids, []);
});

test('emits missed events in order, up to the current state', () => {
  const current = poll(start.published, [
    buildVersion(1),
    buildVersion(2),
    buildVersion(3, { state: 'active' }),
  ]);
  assert.deepEqual(
    current.events.map(({ type, data }) => `${type.split('.')[2]} ${(data as { version: bigint }).version}`),
    ['retired 1', 'rotated 2', 'activated 2', 'retired 2', 'rotated 3', 'activated 3'],
  );
  assert.deepEqual(
    poll(current.published, [buildVersion(1), buildVersion(2), buildVersion(3, { state: 'active' })]).ids,
    [],
  );
});

test('concurrent replicas produce the same IDs, and destroying a version again gets a new one', () => {
  const active = buildVersion(2, { state: 'active' });
  const retired = poll(start.published, [buildVersion(1), active]);
  const destroyedVersion = (destroyedAtMs: number) =>
    buildVersion(1, { state: 'destroyed', destroyed_at_ms: destroyedAtMs, erase_after_ms: 5000 });
  const destroyed = poll(retired.published, [destroyedVersion(300), active], 2);
  assert.deepEqual(getEventTypes(destroyed), ['destroyed', 'barred']);
  assert.deepEqual(poll(retired.published, [destroyedVersion(300), active], 2).ids, destroyed.ids);
  const restored = poll(destroyed.published, [buildVersion(1), active], 2);
  assert.deepEqual(getEventTypes(restored), ['undestroyed']);
  const destroyedAgain = poll(restored.published, [destroyedVersion(400), active], 2);
  assert.deepEqual(getEventTypes(destroyedAgain), ['destroyed']);
  assert.notEqual(destroyedAgain.ids[0], destroyed.ids[0]);
  assert.deepEqual(getEventTypes(poll(destroyed.published, [destroyedVersion(400), active], 2)), [
    'undestroyed',
    'destroyed',
  ]);
  const overdue = poll(destroyedAgain.published, [destroyedVersion(400), active], 2, 5000);
  assert.deepEqual(overdue.ids, [], 'a version that is due may be kept');
  assert.deepEqual(getEventTypes(poll(overdue.published, [buildVersion(1), active], 2)), ['undestroyed']);
  const erased = poll(destroyedAgain.published, [destroyedVersion(400), active], 2, 5000, true);
  assert.deepEqual(getEventTypes(erased), ['erased']);
  assert.deepEqual(poll(erased.published, [destroyedVersion(400), active], 2, 6000, true).ids, []);
});

test('raising, lowering and raising the minimum version gives three IDs', () => {
  const versions = [buildVersion(1), buildVersion(2, { state: 'active' })];
  const first = poll(undefined, versions);
  const raised = poll(first.published, versions, 2);
  const lowered = poll(raised.published, versions, 1);
  const raisedAgain = poll(lowered.published, versions, 2);
  assert.deepEqual([raised, lowered, raisedAgain].flatMap(getEventTypes), ['barred', 'unbarred', 'barred']);
  assert.equal(new Set([raised, lowered, raisedAgain].flatMap(({ ids }) => ids)).size, 3);
});

test('a slow clock never retracts an event', () => {
  const ahead = poll(start.published, [buildVersion(1), buildVersion(2, { state: 'active' })]);
  const behind = poll(ahead.published, [
    buildVersion(1, { state: 'active' }),
    buildVersion(2, { state: 'prepublished' }),
  ]);
  assert.deepEqual(behind.ids, []);
  assert.deepEqual(poll(behind.published, [buildVersion(1), buildVersion(2, { state: 'active' })]).ids, []);
});

test('a version that was overtaken is retired without being activated', () => {
  const overtaken = buildVersion(2, { active_from_ms: 5000 });
  const { events } = poll(start.published, [
    buildVersion(1),
    overtaken,
    buildVersion(3, { state: 'active' }),
  ]);
  const types = events.filter(({ id }) => id.startsWith('pillars.2.')).map(({ type }) => type.split('.')[2]);
  assert.deepEqual(types, ['rotated', 'retired']);
});
