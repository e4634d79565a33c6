import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConsumerLag, ServiceInstance } from '@colonnade/bus';
import { probeServices } from './service-probe.ts';

/** Simulates a service that responds after a delay, and a reader with the given number of waiting requests. */
async function probe(responseDelayMs: number, readers: number, timeoutMs = 5000) {
  const waits: number[] = [];
  const inspector = {
    async listServices(waitMs = 0) {
      waits.push(waitMs);
      return waitMs > responseDelayMs ? [{ name: 'pillar-api' } as ServiceInstance] : [];
    },
    listConsumers: async () => [{ stream: 'AUDIT', name: 'file', readers } as ConsumerLag],
  };
  const { missing, unread } = await probeServices(inspector, ['pillar-api'], timeoutMs);
  return { faults: [...missing, ...unread], waits };
}

test('asks only once when everything works, and does not count a slow service as a failure', async () => {
  assert.deepEqual(await probe(0, 1), { faults: [], waits: [1000] });
  assert.deepEqual(await probe(3000, 1), { faults: [], waits: [1000, 5000] });
  assert.deepEqual(await probe(8000, 1, 9000), { faults: [], waits: [1000, 9000] });
});

test('reports a service and a reader that never respond', async () => {
  assert.deepEqual((await probe(8000, 0)).faults, ['pillar-api', 'AUDIT/file']);
});

test('a reader that is running hooks is active, but a stuck audit reader is not', async () => {
  const findUnread = async (services: string[], ...readers: string[]) => {
    const consumers = readers.map((reader) => {
      const [stream, name] = reader.split('/');
      return { stream, name, readers: 0, unacknowledged: 1 } as ConsumerLag;
    });
    const inspector = {
      listServices: async () => services.map((name) => ({ name }) as ServiceInstance),
      listConsumers: async () => consumers,
    };
    return (await probeServices(inspector, [], 5000)).unread;
  };
  assert.deepEqual(await findUnread(['hook-runner', 'audit-sink'], 'EVENTS/hook-runner', 'AUDIT/webhook'), [
    'AUDIT/webhook',
  ]);
  assert.deepEqual(await findUnread(['audit-sink'], 'EVENTS/hook-runner'), ['EVENTS/hook-runner']);
});
