import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createReadinessTracker } from './health.ts';
import { withReadinessVitals } from './readiness-vitals.ts';

test('vitals list a failing check, unless it is optional or the process is shutting down', async () => {
  const readUnreadyChecks = async ({ isOptional = false, isDraining = false }) => {
    const health = createReadinessTracker();
    health.addCheck('store', () => Promise.reject(new Error('no primary')), { isOptional });
    if (isDraining) health.setDraining();
    const read = withReadinessVitals(health, async () => ({}));
    await read();
    await nextTurn();
    const { unready = [] } = await read();
    return unready.map(({ check, reason }) => `${check}: ${reason}`);
  };
  assert.deepEqual(await readUnreadyChecks({}), ['store: no primary']);
  assert.deepEqual(
    [await readUnreadyChecks({ isOptional: true }), await readUnreadyChecks({ isDraining: true })],
    [[], []],
  );
});
