import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import { getRequestedWait } from './webhook.ts';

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
    retryAfterValues.map((text) => getRequestedWait(429, text, nowMs).pauseMs ?? 0),
    [45_000, 120_000, LIMITS.webhookPauseMs, 0, 0, 0],
  );
  assert.deepEqual(getRequestedWait(503, '45', nowMs), { pauseMs: 45_000 });
  assert.deepEqual(
    retryAfterValues.map((text) => getRequestedWait(409, text, nowMs)),
    [...[45_000, 120_000, LIMITS.eventDelayMs, 0].map((delayMs) => ({ delayMs })), {}, {}],
  );
});
