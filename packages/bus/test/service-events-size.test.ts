import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StreamSettings } from '@colonnade/bus';
import { serviceEventSubject } from '@colonnade/contracts';
import { MIB, startSharedAccount } from './shared-account.ts';

const DEFAULTS = { hasDefaultEventSizes: true };
const start = (space: string) =>
  startSharedAccount({
    server: 'max_payload: 4MB\njetstream { max_file_store: 8GB }',
    account: `jetstream: { max_file: ${space} }`,
  });

async function provisionAndReadSize(
  nats: Awaited<ReturnType<typeof start>>,
  settings: StreamSettings,
): Promise<number> {
  await nats.provision(settings);
  return (await nats.shop.streams.info('EVENTS_EXTERNAL')).config.max_bytes / MIB;
}

test('a new installation gets 2 GiB for the events of services, and keeps it', async () => {
  await using nats = await start('4GB');
  assert.deepEqual(
    [await provisionAndReadSize(nats, DEFAULTS), await provisionAndReadSize(nats, {})],
    [2048, 2048],
  );
  const { changes } = await (await nats.connectAs('provisioner')).planStreams({ maxServiceEventsBytes: MIB });
  assert.deepEqual(
    changes.map(({ removedBy }) => removedBy),
    ['maxServiceEventsBytes'],
  );
});

test('an existing installation keeps a quarter of EVENTS until the size is set', async () => {
  await using nats = await start('4GB');
  assert.deepEqual(
    [await provisionAndReadSize(nats, {}), await provisionAndReadSize(nats, DEFAULTS)],
    [4, 4],
  );
  assert.equal(await provisionAndReadSize(nats, { maxEventsBytes: 32 * MIB }), 8);
  assert.equal(await provisionAndReadSize(nats, { maxServiceEventsBytes: 100 * MIB }), 100);
});

test('an account without the space gets a quarter of EVENTS, and a warning', async () => {
  await using nats = await start('100MB');
  assert.equal(await provisionAndReadSize(nats, DEFAULTS), 4);
  assert.match(nats.warnings.join(), /SERVICE_EVENTS_MAX_MIB/u);
});

test('a small size stays when the setting is left out, however EVENTS changes', async () => {
  await using nats = await start('4GB');
  assert.equal(await provisionAndReadSize(nats, { maxServiceEventsBytes: MIB }), 1);
  for (const mib of [16, 32, 8])
    assert.equal(await provisionAndReadSize(nats, { maxEventsBytes: mib * MIB }), 1, `EVENTS of ${mib} MiB`);
});

test('a stream never shrinks below its contents', async () => {
  await using nats = await start('4GB');
  await nats.provision();
  for (let i = 0; i < 3; i += 1)
    await nats.shop.jetstream().publish(serviceEventSubject('shop', 'paid'), Buffer.alloc(MIB / 2));
  const tooSmall = { maxServiceEventsBytes: MIB };
  for (const settings of [tooSmall, { maxEventsBytes: 4 * MIB }]) {
    assert.equal(await provisionAndReadSize(nats, settings), 4);
    assert.equal((await nats.shop.streams.info('EVENTS_EXTERNAL')).state.messages, 3);
  }
  const { warnings } = await (await nats.connectAs('provisioner')).planStreams(tooSmall);
  assert.match(warnings.join(), /^EVENTS_EXTERNAL keeps its size, because it holds 2 MiB.* for 1 MiB/u);
  assert.equal(await provisionAndReadSize(nats, { maxServiceEventsBytes: 2 * MIB }), 2);
});
