import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatMicroTime } from './build-event.ts';
import { toEpochMs } from './epoch-time.ts';

test('timestamps follow a date that is corrected while the process runs', (t) => {
  const date = t.mock.method(Date, 'now');
  const monotonic = t.mock.method(performance, 'now');
  const formatAt = (dateText: string, monotonicMs: number) => {
    date.mock.mockImplementation(() => Date.parse(dateText));
    monotonic.mock.mockImplementation(() => monotonicMs);
    return formatMicroTime();
  };

  assert.equal(formatAt('2020-01-01T12:00:00Z', 1000), '2020-01-01T12:00:00.000000Z');
  assert.equal(formatAt('2020-01-01T12:00:01Z', 2000.5), '2020-01-01T12:00:01.000500Z');
  assert.equal(formatAt('2020-01-01T12:00:03Z', 3000), '2020-01-01T12:00:03.000000Z');
  assert.equal(formatAt('2020-01-01T11:00:00Z', 4000), '2020-01-01T11:00:00.000000Z');
  assert.equal(formatMicroTime(toEpochMs(1500)), '2020-01-01T10:59:57.500000Z');
});
