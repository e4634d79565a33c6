import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StreamSettings } from '@colonnade/bus';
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
