import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { computeRetryDelayMs, createThrottle } from './pacing.ts';
import { parseRetryAfter } from './webhook-client.ts';

test('retry delays grow by 50%, with up to 20% jitter, and stop growing at five minutes', () => {
  const delays = [1, 2, 3].map((attempt) => computeRetryDelayMs(10_000, attempt, undefined, 0));
  assert.deepEqual(delays, [10_000, 15_000, 22_500]);
  assert.equal(computeRetryDelayMs(10_000, 1, undefined, 1), 12_000);
  assert.equal(computeRetryDelayMs(10_000, 1000, undefined, 0), 300_000);
  assert.equal(computeRetryDelayMs(10_000, 1, 60_000, 0), 60_000);
  assert.equal(computeRetryDelayMs(10_000, 1, 1000, 0), 10_000);
});

test('parses Retry-After as seconds or a date, and clamps it between zero and ten minutes', () => {
  const now = Date.parse('2026-01-31T12:00:00Z');
  const cases: [string | undefined, number | undefined][] = [
    [undefined, undefined],
    ['soon', undefined],
    ['0', 0],
    ['7', 7000],
    ['99999', 600_000],
    ['Sat, 31 Jan 2026 12:00:30 GMT', 30_000],
    ['Sat, 31 Jan 2026 11:00:00 GMT', 0],
  ];
  for (const [header, ms] of cases) assert.equal(parseRetryAfter(header, now), ms, header);
});

test('lets a burst through immediately, then throttles to the configured rate', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  t.mock.method(performance, 'now', () => Date.now());
  const throttle = createThrottle(125, 3);
  const acceptedAt: number[] = [];
  const { signal } = new AbortController();
  for (let i = 0; i < 5; i += 1) void throttle.accept(signal).then(() => acceptedAt.push(Date.now()));
  for (let ms = 0; ms < 20; ms += 1) {
    await nextTurn();
    t.mock.timers.tick(1);
  }
  assert.deepEqual(acceptedAt, [0, 0, 0, 8, 16]);
});
