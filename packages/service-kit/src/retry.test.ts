import assert from 'node:assert/strict';
import { test } from 'node:test';
import { poll, retry } from './retry.ts';

const LONG_TIMEOUT = { timeoutMs: 3_600_000, pause: 1 };
const fail = (): Promise<never> => Promise.reject(new Error('away'));

test('a jump of the date neither ends a wait nor prolongs it', async (t) => {
  let dateMs = Date.now();
  t.mock.method(Date, 'now', () => dateMs);
  const jumpBy = (days: number) => (): void => {
    dateMs += days * 86_400_000;
  };
  const succeedOnThirdTry = async (_: number, failures: number) => (failures < 2 ? fail() : 'done');
  assert.equal(await retry({ ...LONG_TIMEOUT, onFailure: jumpBy(400) }, succeedOnThirdTry), 'done');
  await assert.rejects(retry({ timeoutMs: 20, pause: 1, onFailure: jumpBy(-400) }, fail), /away/u);
});

test('a retry ends at a lasting error, or when it is aborted', async () => {
  await assert.rejects(retry({ ...LONG_TIMEOUT, isTransient: () => false }, fail), /away/u);
  await assert.rejects(retry({ ...LONG_TIMEOUT, signal: AbortSignal.abort() }, fail), { name: 'AbortError' });
});

test('a poll looks at least once, and says whether it succeeded', async () => {
  let attempts = 0;
  assert.equal(await poll({ timeoutMs: 0, pause: 1 }, () => ++attempts === 3), false);
  assert.equal(attempts, 1);
  assert.equal(await poll(LONG_TIMEOUT, () => ++attempts === 3), true);
});
