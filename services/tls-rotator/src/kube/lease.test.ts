import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError } from '@colonnade/contracts';
import type { KubeClient } from './client.ts';
import { createLeaderElector } from './lease.ts';

/** A fake API server with one Lease, whose responses can be delayed. */
function createSlowServer() {
  let lease: { metadata: { resourceVersion: string }; spec: Record<string, unknown> } | undefined;
  let gate: Promise<void> | undefined;
  let version = 0;
  const client = {
    async request(
      method: string,
      _path: string,
      { body }: { body?: { spec: Record<string, unknown> } } = {},
    ) {
      await gate;
      if (method === 'GET' && lease === undefined) throw new ColonnadeError('not_found', 'no Lease');
      if (body !== undefined) {
        version += 1;
        lease = { metadata: { resourceVersion: String(version) }, spec: { ...lease?.spec, ...body.spec } };
      }
      return lease;
    },
  } as unknown as KubeClient;
  return {
    client,
    hold(): Disposable {
      const { promise, resolve } = Promise.withResolvers<void>();
      gate = promise;
      return {
        [Symbol.dispose]: () => {
          gate = undefined;
          resolve();
        },
      };
    },
  };
}

test('reports leadership as lost and regained if it lapsed during a slow response', async (t) => {
  const server = createSlowServer();
  const transitions: string[] = [];
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const leadership = createLeaderElector(server.client, {
    namespace: 'n',
    name: 'l',
    identity: 'me',
    durationMs: 200,
    onGained: () => void transitions.push('gained'),
    onLost: () => void transitions.push('lost'),
  });
  await leadership.renew();
  nowMs = 100;
  const slow = server.hold();
  const renewing = leadership.renew();
  nowMs = 200;
  assert.equal(leadership.isLeader(), false);
  slow[Symbol.dispose]();
  await renewing;
  assert.equal(leadership.isLeader(), true);
  assert.deepEqual(transitions, ['gained', 'lost', 'gained']);
});
