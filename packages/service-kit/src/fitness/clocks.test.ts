import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkClockSkew } from './clocks.ts';

const ORIGIN_MS = 1_800_000_000_000;

/** Checks this host against others whose clocks are the given seconds ahead of it. */
function checkSkew(...aheadS: number[]): string | undefined {
  const readings = aheadS.map((seconds) => ({
    clockMs: ORIGIN_MS + seconds * 1000,
    askedAtMs: 0,
    answeredAtMs: 10,
  }));
  return checkClockSkew(readings, ORIGIN_MS);
}

test('a clock is wrong if most hosts differ from it in the same direction', () => {
  assert.match(checkSkew(-360, -361) ?? '', /is 360 s ahead of most other hosts/u);
  assert.match(checkSkew(60, 60, 60, 0) ?? '', /is 60 s behind most other hosts/u);
});

test('a small difference, a minority, a tie and a single other host prove nothing', () => {
  for (const others of [[], [360], [3, 3], [360, 0], [360, -360], [360, 360, 0]])
    assert.equal(checkSkew(...others), undefined, String(others));
});

test('a delayed question or answer does not make a correct clock look wrong', () => {
  for (const readAtMs of [0, 15_000, 30_000]) {
    const reading = { clockMs: ORIGIN_MS + readAtMs, askedAtMs: 0, answeredAtMs: 30_000 };
    assert.equal(checkClockSkew([reading, reading], ORIGIN_MS), undefined);
  }
});
