import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatAge } from './times.ts';

test('a time becomes an age, and other strings stay as they are', () => {
  const now = Date.parse('2026-06-01T12:00:00Z');
  for (const [time, age = time] of [
    ['2026-06-01T12:00:00Z', '0s ago'],
    ['2026-06-01T11:58:30.000123Z', '90s ago'],
    ['2026-06-01T11:57:00Z', '3m ago'],
    ['2026-05-31T12:00:00Z', '24h ago'],
    ['2026-07-01T11:59:59Z', 'in 30d'],
    ['2036-06-01T12:00:00Z', 'in 10y'],
    ['"2026-06-01T12:00:00Z"'],
    ['2026-13-01T12:00:00Z'],
    ['12'],
  ] as const)
    assert.equal(formatAge(time, now), age);
});
