import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connectBus, createUserNkey } from '@colonnade/bus';
import { startNatsCluster } from '@colonnade/test-support/nats-cluster';
import { MIB, STREAM_SIZES } from './shared-account.ts';

test("in a cluster, every copy counts toward the account's space, and a single copy gets a warning", async () => {
  const { seed: nkeySeed, publicKey } = createUserNkey();
  await using cluster = await startNatsCluster(
    `accounts { APPS { jetstream { max_file: 207MB }, users: [{ nkey: ${publicKey} }] } }`,
  );
  const warnings: string[] = [];
  const logger = { info() {}, error() {}, warn: (_: object, text: string) => void warnings.push(text) };
  const servers = cluster.urls;
  await using bus = await connectBus({ servers, user: 'provisioner', name: 'test', nkeySeed, logger });
  await bus.planStreams(STREAM_SIZES);
  assert.match(warnings.join(), /set NATS_REPLICAS=3/u);
  await bus.provisionStreams({ ...STREAM_SIZES, replicas: 3 });
  await assert.rejects(bus.planStreams({ maxAuditBytes: 17 * MIB }), /max_file is 207 MiB.* 210 MiB/u);
});
