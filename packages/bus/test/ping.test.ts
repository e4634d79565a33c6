import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { type Bus, connectInspector, createUserNkey } from '@colonnade/bus';
import { type RealBus, startRealBus } from '@colonnade/test-support/real-bus';
import { waitFor } from '@colonnade/test-support/wait-for';

let bus: RealBus;
let api: Bus;

before(async () => {
  bus = await startRealBus();
  api = await bus.connectAs('pillar-api');
});
after(() => bus[Symbol.asyncDispose]());

const canPing = () =>
  api.ping().then(
    () => true,
    () => false,
  );

test('a server that hangs behind an open connection does not answer a ping', async () => {
  await api.ping();
  await bus.nats.kill('SIGSTOP');
  try {
    await waitFor('it to stand still', async () => !(await canPing()));
    const timeoutError = { code: 'bus_unavailable', message: /does not answer within/u };
    await Promise.all([assert.rejects(api.ping(), timeoutError), assert.rejects(api.ping(), timeoutError)]);
    assert.ok(api.isConnected(), 'the connection is believed to be open');
  } finally {
    await bus.nats.kill('SIGCONT');
  }
  await waitFor('an answer', canPing);
});

test('connecting distinguishes between a server that hangs, one that refuses the login, and no server', async () => {
  const logger = { info: () => {}, warn: () => {}, error: () => {} };
  const seeds = { right: bus.getNkeySeed('operator'), wrong: createUserNkey().seed };
  const connect = (seedKind: keyof typeof seeds, servers = bus.nats.url) =>
    connectInspector({ servers, nkeySeed: seeds[seedKind], name: 'test', logger });
  await assert.rejects(connect('wrong'), { message: /does not accept user operator: / });
  await assert.rejects(connect('right', 'nats://127.0.0.1:9'), { message: /cannot be reached: / });
  await bus.nats.kill('SIGSTOP');
  try {
    await waitFor('it to stand still', async () => !(await canPing()));
    await assert.rejects(connect('right'), { message: /does not answer within 5000 ms$/ });
  } finally {
    await bus.nats.kill('SIGCONT');
  }
  await waitFor('an answer', canPing);
});

test('a ping fails while the server is down and succeeds once it is back', async () => {
  await bus.nats.kill('SIGKILL');
  await waitFor('the loss of the connection', () => !api.isConnected());
  await assert.rejects(api.ping(), { code: 'bus_unavailable', message: 'the bus is not connected' });
  await bus.nats.restart();
  await waitFor('an answer', canPing);
});
