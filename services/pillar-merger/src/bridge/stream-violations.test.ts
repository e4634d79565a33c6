import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MergeRefusal } from '../audit-records.ts';
import { createStreamViolationRecorder } from './streams.ts';

test('a flood is recorded immediately, then once a minute with a total for each master', () => {
  const records: MergeRefusal[] = [];
  let nowMs = 0;
  const record = createStreamViolationRecorder(
    async (refusal) => void records.push(refusal),
    () => assert.fail(),
    () => nowMs,
  );
  for (nowMs = 0; nowMs <= 60_000; nowMs += 500) record({ master: 'm1', kind: 'too_long', dropped: 10 });
  record({ master: 'm2', kind: 'exhausted', dropped: 1 });
  assert.deepEqual(
    records.map(({ master, reason }) => [master, Number(/\d+$/u.exec(reason)?.[0])]),
    [
      ['m1', 10],
      ['m1', 1200],
      ['m2', 1],
    ],
  );
});
