import assert from 'node:assert/strict';
import { createSecretKey, randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { type ColonnadeError, KMS_STATE_STREAM } from '@colonnade/contracts';
import { moveToStream, openStreamState, toRootKey } from '@colonnade/keyring';
import { startRealBus } from '@colonnade/test-support/real-bus';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { z } from 'zod';

const WAIT = { limitMs: 90_000 };

test('the state survives the loss of its leader, and is refused without a majority', async () => {
  await using nats = await startRealBus({ cluster: true, kmsState: true });
  await using dirs = new AsyncDisposableStack();
  const root = toRootKey(createSecretKey(randomBytes(32)));
  const host = async () => ({
    root,
    bus: await nats.connectAs('crypto-kms'),
    dir: dirs.use(await tempDir('kms')).path,
  });
  await moveToStream(await host(), { isNew: true });
  const a = await openStreamState(await host());
  const b = await openStreamState(await host());
  const info = await (await nats.connectObserver()).request(`$JS.API.STREAM.INFO.${KMS_STATE_STREAM}`, '', {
    timeout: 10_000,
  });
  const leader = nats.cluster?.getServer(info.json<{ cluster: { leader: string } }>().cluster.leader);
  const winners = new Map<string, string>();
  const assertRetryable = (error: ColonnadeError) => assert.ok(error.retryable, error);
  for (let round = 0; winners.size < 12; round++) {
    assert.ok(round < 40, 'no change is taken any more');
    const race = [a, b].map((replica, index) =>
      replica.create(`r${round}`, z.string(), String(index)).catch(assertRetryable),
    );
    if (round === 5) await leader?.kill('SIGKILL');
    const created = await Promise.all(race);
    assert.ok(!created.every(Boolean), `both created r${round}`);
    if (created.includes(true)) winners.set(`r${round}`, String(created.indexOf(true)));
  }
  for (const replica of [a, b]) {
    await waitFor('the newest state', () => replica.refresh().then(() => true), WAIT);
    for (const [name, winner] of winners) assert.equal(await replica.read(name, z.string()), winner);
  }
  await nats.cluster?.servers.find((server) => server !== leader)?.kill('SIGKILL');
  await a.settle();
  await assert.rejects(a.has('r0'), { retryable: true });
});
