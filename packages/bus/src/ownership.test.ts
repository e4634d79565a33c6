import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { NatsConnection } from '@nats-io/transport-node';
import { createStreamOwnerCheck } from './ownership.ts';

test('a reader can stop while its stream has no leader to say who owns it', async () => {
  const silentConnection = { options: {}, request: () => new Promise(() => {}) } as unknown as NatsConnection;
  const stop = new AbortController();
  const checked = createStreamOwnerCheck(silentConnection, 'AUDIT')(stop.signal).then(() => 'stopped');
  const peekState = () => Promise.race([checked, nextTurn('waiting')]);
  assert.equal(await peekState(), 'waiting');
  stop.abort();
  assert.equal(await peekState(), 'stopped');
});
