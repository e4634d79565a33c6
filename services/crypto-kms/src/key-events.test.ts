import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KeyVersion } from '@colonnade/keyring';
import { eventsSince, type PublishedKey } from './key-events.ts';

const version = (number: number, changes: Partial<KeyVersion> = {}): KeyVersion => ({
  version: number,
  kid: `pillars-v${number}`,
  created_at_ms: number * 100,
  active_from_ms: number * 100,
  state: 'retired',
  destroyed_at_ms: null,
  erase_after_ms: null,
  encryptions: 0,
  ...changes,
});
const ringOf = (versions: readonly KeyVersion[], minVersion = 1) => ({
  name: 'pillars',
  versions: () => versions,
  minVersion: () => minVersion,
});
const look = (
  published: PublishedKey | undefined,
  versions: readonly KeyVersion[],
  minVersion = 1,
  nowMs = 1000,
) => {
  const found = eventsSince(published, ringOf(versions, minVersion), nowMs);
  return { published: found.published, ids: found.events.map(({ id }) => id), events: found.events };
};
const typesOf = ({ events }: ReturnType<typeof look>) => events.map(({ type }) => type.split('.')[2]);

const start = look(undefined, [version(1, { state: 'active' })]);

test('emits no events for a key that has no published state', () => {
  assert.deepEqual(start.ids, []);
  assert.deepEqual(look(start.published, [version(1, { state: 'active' })]).ids, []);
});

test('emits missed events in order, up to the current state', () => {
  const now = look(start.published, [version(1), version(2), version(3, { state: 'active' })]);
  assert.deepEqual(
    now.events.map(({ type, data }) => `${type.split('.')[2]} ${(data as { version: bigint }).version}`),
    ['retired 1', 'rotated 2', 'activated 2', 'retired 2', 'rotated 3', 'activated 3'],
  );
  assert.deepEqual(look(now.published, [version(1), version(2), version(3, { state: 'active' })]).ids, []);
});

test('concurrent replicas produce the same IDs, and destroying a version again gets a new one', () => {
  const active = version(2, { state: 'active' });
  const retired = look(start.published, [version(1), active]);
  const gone = (at: number) => version(1, { state: 'destroyed', destroyed_at_ms: at, erase_after_ms: 5000 });
  const destroyed = look(retired.published, [gone(300), active], 2);
  assert.deepEqual(typesOf(destroyed), ['destroyed', 'barred']);
  assert.deepEqual(look(retired.published, [gone(300), active], 2).ids, destroyed.ids);
  const back = look(destroyed.published, [version(1), active], 2);
  assert.deepEqual(typesOf(back), ['undestroyed']);
  const again = look(back.published, [gone(400), active], 2);
  assert.deepEqual(typesOf(again), ['destroyed']);
  assert.notEqual(again.ids[0], destroyed.ids[0]);
  assert.deepEqual(typesOf(look(destroyed.published, [gone(400), active], 2)), ['undestroyed', 'destroyed']);
  assert.deepEqual(eventsSince(again.published, ringOf([gone(400), active], 2), 5000, 0).events, []);
  const erased = look(again.published, [gone(400), active], 2, 5000);
  assert.deepEqual(typesOf(erased), ['erased']);
  assert.deepEqual(look(erased.published, [gone(400), active], 2, 6000).ids, []);
});

test('raising, lowering and raising the minimum version gives three IDs', () => {
  const versions = [version(1), version(2, { state: 'active' })];
  const first = look(undefined, versions);
  const up = look(first.published, versions, 2);
  const down = look(up.published, versions, 1);
  const upAgain = look(down.published, versions, 2);
  assert.deepEqual([up, down, upAgain].flatMap(typesOf), ['barred', 'unbarred', 'barred']);
  assert.equal(new Set([up, down, upAgain].flatMap(({ ids }) => ids)).size, 3);
});

test('a slow clock never retracts an event', () => {
  const ahead = look(start.published, [version(1), version(2, { state: 'active' })]);
  const behind = look(ahead.published, [
    version(1, { state: 'active' }),
    version(2, { state: 'prepublished' }),
  ]);
  assert.deepEqual(behind.ids, []);
  assert.deepEqual(look(behind.published, [version(1), version(2, { state: 'active' })]).ids, []);
});

test('a version that was overtaken is retired without being activated', () => {
  const overtaken = version(2, { active_from_ms: 5000 });
  const { events } = look(start.published, [version(1), overtaken, version(3, { state: 'active' })]);
  const types = events.filter(({ id }) => id.startsWith('pillars.2.')).map(({ type }) => type.split('.')[2]);
  assert.deepEqual(types, ['rotated', 'retired']);
});
