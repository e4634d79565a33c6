import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConsumerLag, ServiceInstance } from '@colonnade/bus';
import { findWhoWorks } from './who-works.ts';

/** Nothing answers in the first looks. */
function silentFor(silentLooks: number) {
  const inspector = {
    looks: 0,
    services: async () =>
      ++inspector.looks > silentLooks ? [{ name: 'pillar-api' } as ServiceInstance] : [],
    consumers: async () => [
      { stream: 'AUDIT', name: 'file', readers: inspector.looks > silentLooks ? 1 : 0 } as ConsumerLag,
    ],
  };
  return inspector;
}

test('one look is enough when everything works, and a missed look is no fault', async () => {
  for (const silentLooks of [0, 1]) {
    const inspector = silentFor(silentLooks);
    const { missing, unread } = await findWhoWorks(inspector, ['pillar-api']);
    assert.deepEqual([missing, unread, inspector.looks], [[], [], silentLooks + 1]);
  }
});

test('a service and a reader that stay away are named', async () => {
  const { missing, unread } = await findWhoWorks(silentFor(Number.POSITIVE_INFINITY), ['pillar-api']);
  assert.deepEqual([missing, unread], [['pillar-api'], ['AUDIT/file']]);
});
