import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRateLimiter } from './rate-limiter.ts';

test('allows each key a burst, then refills over time', () => {
  let nowMs = 1000;
  const limiter = createRateLimiter({ perMinute: 60, burst: 3 }, () => nowMs);
  const take = (key: string, times: number) => Array.from({ length: times }, () => limiter.take(key).allowed);
  assert.deepEqual(take('a', 4), [true, true, true, false]);
  assert.deepEqual(take('b', 1), [true]);
  assert.deepEqual(limiter.take('a'), { allowed: false, limit: 3, remaining: 0, resetMs: 1000 });
  nowMs += 999;
  assert.deepEqual(take('a', 1), [false]);
  nowMs += 1;
  assert.deepEqual(take('a', 2), [true, false]);
  nowMs += 3_600_000;
  assert.deepEqual(limiter.take('a'), { allowed: true, limit: 3, remaining: 2, resetMs: 1000 });
});

test('takes either all of the requested tokens or none', () => {
  let nowMs = 0;
  const limiter = createRateLimiter({ perSecond: 1000, burst: 1000 }, () => nowMs);
  const take = (count: number) => limiter.take('a', count).allowed;
  assert.deepEqual([600, 500, 400, 1].map(take), [true, false, true, false]);
  nowMs += 100;
  assert.deepEqual([101, 100].map(take), [false, true]);
});

test('evicts the least recently used keys, and never a busy one', () => {
  const limiter = createRateLimiter({ perSecond: 1, burst: 1 }, () => 0);
  limiter.take('busy');
  for (let i = 0; i < 25_000; i += 1) {
    limiter.take(`key ${i}`);
    if (i % 5000 === 0) assert.equal(limiter.take('busy').allowed, false);
  }
  assert.deepEqual([limiter.has('key 0'), limiter.has('key 24999')], [false, true]);
});
