import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConsumerLag, ServiceInstance } from '@colonnade/bus';
import { findWhoWorks } from './who-works.ts';

/** A service that answers after some time, and a reader with so many waiting requests. */
async function look(answersAfterMs: number, readers: number, timeoutMs = 5000) {
  const waits: number[] = [];
  const inspector = {
    async services(waitMs = 0) {
      waits.push(waitMs);
      return waitMs > answersAfterMs ? [{ name: 'pillar-api' } as ServiceInstance] : [];
    },
    consumers: async () => [{ stream: 'AUDIT', name: 'file', readers } as ConsumerLag],
  };
  const { missing, unread } = await findWhoWorks(inspector, ['pillar-api'], timeoutMs);
  return { faults: [...missing, ...unread], waits };
}

test('one look is enough when everything works; a slow service is no fault', async () => {
  assert.deepEqual(await look(0, 1), { faults: [], waits: [1000] });
  assert.deepEqual(await look(3000, 1), { faults: [], waits: [1000, 5000] });
  assert.deepEqual(await look(8000, 1, 9000), { faults: [], waits: [1000, 9000] });
});

test('a service and a reader that stay away are named', async () => {
  assert.deepEqual((await look(8000, 0)).faults, ['pillar-api', 'AUDIT/file']);
});
