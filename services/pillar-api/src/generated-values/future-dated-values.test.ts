import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DAY_MS } from '@colonnade/contracts/time';
import { buildGenerateMarker } from '@colonnade/value/outline';
import { createFutureDatedValueSchedule } from './future-dated-values.ts';
import type { GeneratedSlot } from './slots.ts';

const buildSlot = (day: number, recipe: object): GeneratedSlot =>
  ({
    valueMarker: buildGenerateMarker({}, { made_at: new Date(day * DAY_MS).toISOString() }),
    source: { recipe },
  }) as GeneratedSlot;

test('a password from the future is due within one period, on the same day after a restart', (t) => {
  t.mock.timers.enable({ apis: ['Date'] });
  const start = () => createFutureDatedValueSchedule({ isSetBack: () => false });
  const slot = buildSlot(400, { type: 'password', every: '90d' });
  const dueMs = start();
  assert.equal(dueMs(slot), 40 * DAY_MS);
  t.mock.timers.tick(39 * DAY_MS);
  assert.equal(start()(slot), 40 * DAY_MS);
  t.mock.timers.tick(2 * DAY_MS);
  assert.equal(dueMs(slot), 40 * DAY_MS);
  assert.equal(dueMs(buildSlot(400, { type: 'password' })), Infinity);
});

test('a certificate from the future is due at once, unless the date was set back', (t) => {
  t.mock.timers.enable({ apis: ['Date'] });
  const slot = buildSlot(400, { type: 'certificate' });
  assert.equal(createFutureDatedValueSchedule({ isSetBack: () => false })(slot), 0);
  assert.equal(createFutureDatedValueSchedule({ isSetBack: () => true })(slot), Infinity);
});
