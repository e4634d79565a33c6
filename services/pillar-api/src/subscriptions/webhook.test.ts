import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import { getRequestedPauseMs } from './webhook.ts';

test('Retry-After is read as seconds or as a date, up to a limit', () => {
  const nowMs = Date.UTC(2026, 0, 31, 12);
  const retryAfterValues = [
    '45',
    'Sat, 31 Jan 2026 12:02:00 GMT',
    '9'.repeat(400),
    'Thu, 01 Jan 2026 00:00:00 GMT',
    'soon',
    null,
  ];
  assert.deepEqual(
    retryAfterValues.map((text) => getRequestedPauseMs(429, text, nowMs)),
    [45_000, 120_000, LIMITS.webhookPauseMs, 0, 0, 0],
  );
});
