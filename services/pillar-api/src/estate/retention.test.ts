import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findLastTrustedMs } from './retention.ts';

const findDuringPause = (earliestMs: number) =>
  findLastTrustedMs({ trustedNowMs: () => undefined, earliestNowMs: () => earliestMs });

test('after a jump ahead, a requested run goes by the date without the jump', () => {
  const earliestMs = Date.now() - 2 * 86_400_000;
  assert.equal(findDuringPause(earliestMs), earliestMs);
});

test('after a jump back or its correction, a requested run counts no version as old', () => {
  assert.equal(findDuringPause(Date.now()), undefined);
});
