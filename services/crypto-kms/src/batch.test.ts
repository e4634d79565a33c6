import assert from 'node:assert/strict';
import { test } from 'node:test';
import { remainingMs, startCall } from '@colonnade/contracts';
import { processEachItem } from './batch.ts';

test('a batch stops when its caller has stopped waiting', async () => {
  let processedCount = 0;
  const call = startCall(200);
  const blockUntilDeadline = () => {
    processedCount += 1;
    while (remainingMs(call) > 0);
  };
  await assert.rejects(processEachItem(Array(100).fill(0), call, blockUntilDeadline), { code: 'expired' });
  assert.equal(processedCount, 1);
});
