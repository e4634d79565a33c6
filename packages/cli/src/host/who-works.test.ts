import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConsumerLag, ServiceInstance } from '@colonnade/bus';
import { findWhoWorks } from './who-works.ts';

/** A service that answers after some time, and a reader that is not seen in so many looks. */
async function look(answersAfterMs: number, missedLooks: number, timeoutMs = 5000) {
  const waits: number[] = [];
  let looks = 0;
  const inspector = {
    async services(waitMs = 0) {
      waits.push(waitMs);
      return waitMs > answersAfterMs ? [{ name: 'pillar-api' } as ServiceInstance] : [];
    },
    consumers: async () => [
      { stream: 'AUDIT', name: 'file', readers: ++looks > missedLooks ? 1 : 0 } as ConsumerLag,
    ],
  };
  const { missing, unread } = await findWhoWorks(inspector, ['pillar-api'], timeoutMs);
  return { faults: [...missing, ...unread], waits, looks };
}

test('one look is enough when everything works; a slow service and a missed look are no fault', async () => {
  assert.deepEqual(await look(0, 0), { faults: [], waits: [1000], looks: 1 });
  assert.deepEqual(await look(3000, 0), { faults: [], waits: [1000, 5000], looks: 1 });
  assert.deepEqual(await look(8000, 1, 9000), { faults: [], waits: [1000, 9000], looks: 2 });
});

test('a service and a reader that stay away are named', async () => {
  assert.deepEqual((await look(8000, 100)).faults, ['pillar-api', 'AUDIT/file']);
});
