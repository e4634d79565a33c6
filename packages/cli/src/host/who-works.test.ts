import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConsumerLag, ServiceInstance } from '@colonnade/bus';
import { findWhoWorks } from './who-works.ts';

/** The service and the reader are not seen in so many looks. */
function missing(looks: { service: number; reader: number }) {
  const inspector = {
    looks: 0,
    services: async () =>
      ++inspector.looks > looks.service ? [{ name: 'pillar-api' } as ServiceInstance] : [],
    consumers: async () => [
      { stream: 'AUDIT', name: 'file', readers: inspector.looks > looks.reader ? 1 : 0 } as ConsumerLag,
    ],
  };
  return inspector;
}

test('one look is enough when everything works, and a missed look is no fault', async () => {
  for (const [service, reader, looks] of [
    [0, 0, 1],
    [1, 0, 2],
    [0, 1, 2],
  ] as const) {
    const inspector = missing({ service, reader });
    const found = await findWhoWorks(inspector, ['pillar-api']);
    assert.deepEqual([found.missing, found.unread, inspector.looks], [[], [], looks]);
  }
});

test('a service and a reader that stay away are named', async () => {
  const found = await findWhoWorks(missing({ service: 100, reader: 100 }), ['pillar-api']);
  assert.deepEqual([found.missing, found.unread], [['pillar-api'], ['AUDIT/file']]);
});
