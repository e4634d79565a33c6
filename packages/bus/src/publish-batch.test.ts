import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NatsConnection } from '@nats-io/transport-node';
import { publishBatch } from './publish-batch.ts';

const API_LEVELS = { '2.11': 1, '2.12': 2, '2.14': 4, '2.15': 5 };

test('only nats-server 2.15 and later get batches', async () => {
  const messages = Array.from({ length: 16 }, (_, i) => ({ subject: 'a', msgId: String(i), payload: '' }));
  for (const [version, level] of Object.entries(API_LEVELS)) {
    let sent = 0;
    const connection = {
      info: { api_lvl: level },
      publish: () => void sent++,
      request: async () => ({ json: () => ({ count: ++sent }) }),
    } as unknown as NatsConnection;
    const isStored = await publishBatch(connection, messages, 1000);
    assert.deepEqual([isStored, sent], version === '2.15' ? [true, 16] : [false, 0], version);
  }
});
