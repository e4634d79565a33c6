import assert from 'node:assert/strict';
import { cp, rename, rm } from 'node:fs/promises';
import { test } from 'node:test';
import { connectExchange, renderExchangeAccounts } from '@colonnade/bus';
import { startTestNats } from '@colonnade/test-support/servers';
import { waitFor } from '@colonnade/test-support/wait-for';

test("a receipt outlasts a restart, but acknowledges nothing once the exchange's folder is rolled back", async () => {
  const key = crypto.randomUUID();
  await using server = await startTestNats({ configText: renderExchangeAccounts(key) });
  await using exchange = await connectExchange({
    servers: server.url,
    key,
    replicas: 1,
    attemptsS: [600, 600],
    logger: { info() {}, warn() {}, error() {} },
    authenticate: async () => undefined,
    onPublication() {},
    fitness: undefined,
  });
  const inbox = exchange.getInbox('shop');
  const deliver = async (id: string): Promise<string> => {
    await inbox.put([{ id, payload: id }]);
    return String((await inbox.take(1, 30_000))[0]?.receipt);
  };
  const whileStopped = async (action: () => Promise<void>): Promise<void> => {
    await server.kill('SIGTERM');
    await waitFor('the connection to break', () => !exchange.isConnected());
    await action();
    await server.restart();
    await waitFor('the connection', exchange.isConnected);
  };
  const copy = `${server.storeDir}.copy`;
  await inbox.prepare('first');
  const kept = await deliver('kept');
  await whileStopped(() => cp(server.storeDir, copy, { recursive: true }));
  const stale = await deliver('rolled back');
  await whileStopped(async () => {
    await rm(server.storeDir, { recursive: true });
    await rename(copy, server.storeDir);
  });
  const fresh = await deliver('new');

  await inbox.acknowledge([stale]);
  assert.equal(await inbox.reject(stale, { reason: 'rejected' }), false);
  assert.equal((await inbox.readUsage()).unacknowledged, 2);
  await inbox.acknowledge([kept, fresh]);
  assert.equal((await inbox.readUsage()).unacknowledged, 0);
});
