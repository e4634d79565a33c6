import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startTestNats } from '@colonnade/test-support/servers';
import { connect } from '@nats-io/transport-node';
import { serve } from './serve.ts';

test('a service may try again if its connection drops while it subscribes', async (t) => {
  await using nats = await startTestNats({ configText: '' });
  await using stack = new AsyncDisposableStack();
  const connection = stack.adopt(await connect({ servers: nats.url }), (client) => client.close());
  const flush = connection.flush.bind(connection);
  t.mock.method(connection, 'flush', () => Promise.all([flush(), connection.reconnect()]));
  const service = { name: 'pillar-merger', version: '1.0.0', description: '' } as const;
  const logger = { info() {}, warn() {}, error() {} };
  await assert.rejects(serve(connection, service, [], {} as never, logger), { retryable: true });
});
