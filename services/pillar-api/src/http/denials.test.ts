import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createDenialLimit, type SuppressedDenials } from './denials.ts';

function setUp(perMinute: number) {
  const clock = { nowMs: 5 };
  const reports: SuppressedDenials[] = [];
  const report = (suppressed: SuppressedDenials) => void reports.push(suppressed);
  const limit = createDenialLimit({ perMinute, report, nowMs: () => clock.nowMs });
  const countDenials = (source: string, count: number) =>
    Array.from({ length: count }, () => limit.count(source));
  return { clock, reports, limit, tries: countDenials };
}

test('each source has its own quota per minute and is told how long to wait', async () => {
  const { clock, limit, tries } = setUp(2);
  assert.deepEqual(tries('a', 3), [undefined, undefined, 60]);
  clock.nowMs += 40_500;
  assert.deepEqual(tries('b', 3), [undefined, undefined, 20]);
  clock.nowMs += 19_499;
  assert.deepEqual(tries('a', 1), [1]);
  clock.nowMs += 1;
  assert.deepEqual(tries('a', 3), [undefined, undefined, 60]);
  await limit[Symbol.asyncDispose]();
});

test('suppressed denials are reported once a minute and at shutdown', async () => {
  const { clock, reports, limit, tries } = setUp(2);
  tries('a', 5);
  tries('b', 2);
  tries('c', 3);
  clock.nowMs += 60_000;
  tries('a', 1);
  const first = {
    total: 4,
    sources: new Map([
      ['a', 3],
      ['c', 1],
    ]),
  };
  assert.deepEqual(reports, [first]);
  tries('a', 2);
  await limit[Symbol.asyncDispose]();
  await limit[Symbol.asyncDispose]();
  assert.deepEqual(reports, [first, { total: 1, sources: new Map([['a', 1]]) }]);
});

test('a minute is reported when it ends, even if no further denial arrives', async () => {
  const { clock, reports, limit, tries } = setUp(1);
  tries('a', 2);
  clock.nowMs += 59_999;
  await limit.flushIfDue();
  assert.equal(reports.length, 0);
  clock.nowMs += 1;
  await limit.flushIfDue();
  await limit.flushIfDue();
  assert.deepEqual(reports, [{ total: 1, sources: new Map([['a', 1]]) }]);
});

test('memory stays bounded however many sources there are', async () => {
  const { limit } = setUp(1);
  for (let i = 0; i < 10_000; i += 1) assert.equal(limit.count(`address ${i}`), undefined);
  assert.deepEqual([limit.count('one more'), limit.count('and another')], [undefined, 60]);
  await limit[Symbol.asyncDispose]();
});
