import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, type ErrorCode } from '@colonnade/contracts';
import { createKmsBreaker } from './kms-breaker.ts';

test('probes are refused during an outage, until a request succeeds or the cooldown ends', async () => {
  let nowMs = 0;
  const run = createKmsBreaker(() => nowMs);
  const probe = () => run(true, async () => 'served').catch(({ code }) => code);
  async function fail(times: number, code: ErrorCode): Promise<void> {
    for (let count = 0; count < times; count++)
      await assert.rejects(run(false, () => Promise.reject(new ColonnadeError(code, 'no secrets'))));
  }
  await fail(5, 'kms_refused');
  await fail(4, 'kms_unavailable');
  assert.equal(await probe(), 'served');
  for (const recover of [() => run(false, async () => 0), async () => (nowMs += 10_000)]) {
    await fail(5, 'kms_unavailable');
    assert.equal(await probe(), 'kms_unavailable');
    await recover();
    assert.equal(await probe(), 'served');
  }
});
