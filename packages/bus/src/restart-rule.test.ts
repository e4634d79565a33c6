import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { type TestContext, test } from 'node:test';
import { NATS_RESTART_BRAKE, type NatsRestarts } from '@colonnade/contracts';
import { repairNatsServer } from './repair.ts';
import { findNatsFault, isTurnToRestart } from './restart-rule.ts';

async function serveHealth(t: TestContext, getError: () => string): Promise<number> {
  const server = http.createServer((_, response) => response.end(JSON.stringify({ error: getError() })));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  return (server.address() as AddressInfo).port;
}

test('a server that is starting, catching up or without a majority needs no restart', async (t) => {
  let error = '';
  const port = await serveHealth(t, () => error);
  for (error of [
    'failed to be ready for connections after 1ms: server',
    'JetStream is still recovering meta layer',
    'JetStream has not established contact with a meta leader',
    'JetStream is not current with the meta leader',
  ])
    assert.equal(await findNatsFault(port, tmpdir()), undefined, error);
  error = 'JetStream meta layer write error: no space left on device';
  assert.equal(await findNatsFault(port, tmpdir()), 'refused_writes');
});

test('the members of a cluster all get a turn, and never within 45 seconds of each other', () => {
  const turns = Array.from({ length: 600 }, (_, second) =>
    [0, 1, 2].flatMap((index) =>
      isTurnToRestart({ index, members: 3 }, second * 1000) ? { index, second } : [],
    ),
  ).flat();
  assert.equal(new Set(turns.map(({ index }) => index)).size, 3);
  assert.ok(
    turns.every((a) => turns.every((b) => a.index === b.index || Math.abs(a.second - b.second) > 45)),
  );
});

test('the brake holds a server for an hour, and a server that is left alone uses no restart', async (t) => {
  const monitorPort = await serveHealth(t, () => 'write error');
  const repair = async (ageMs: number, canKill: boolean) => {
    const times_ms = Array.from({ length: NATS_RESTART_BRAKE.restarts }, () => Date.now() - ageMs);
    const previous: NatsRestarts = { server: 'nats', fault: 'frozen', times_ms, is_braked: false };
    const kill = t.mock.fn(async () => canKill);
    const target = { server: 'nats', monitorPort, storeDir: tmpdir(), kill } as const;
    const record = await repairNatsServer(target, previous, { signal: t.signal, report() {} });
    return [kill.mock.callCount(), record?.times_ms.length, record?.is_braked];
  };
  const { spanMs } = NATS_RESTART_BRAKE;
  assert.deepEqual(await Promise.all([repair(0, true), repair(spanMs, true), repair(spanMs, false)]), [
    [0, 3, true],
    [1, 1, false],
    [1, undefined, undefined],
  ]);
});

test('a fault that passes, at once or before its turn, causes no restart', async (t) => {
  const countRestarts = async (failures: number, hasTurn: boolean) => {
    let checks = 0;
    const monitorPort = await serveHealth(t, () => (checks++ < failures ? 'write error' : ''));
    const kill = t.mock.fn(async () => true);
    const target = { monitorPort, storeDir: tmpdir(), kill, hasTurn: async () => hasTurn };
    await repairNatsServer({ ...target, server: 'nats' }, undefined, { signal: t.signal, report() {} });
    return kill.mock.callCount();
  };
  assert.deepEqual(await Promise.all([countRestarts(2, true), countRestarts(3, false)]), [0, 0]);
});
