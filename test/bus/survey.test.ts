import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connectBus, connectInspector, createUserNkey, publicKeysOf, renderNatsConfig } from '@colonnade/bus';
import { BUS_USERS, type BusUser } from '@colonnade/contracts';
import { natsForTests } from '../support/servers.ts';

const MIB = 1024 * 1024;
const logger = { info() {}, warn() {}, error() {} };

test("health and status work while NATS still has the previous release's permissions", async () => {
  const nkeys = Object.fromEntries(BUS_USERS.map((user) => [user, createUserNkey()])) as Parameters<
    typeof publicKeysOf
  >[0];
  const place = { host: '127.0.0.1', port: -1, syncAlways: false, maxFileBytes: 80 * MIB };
  const present = renderNatsConfig({ ...place, publicKeys: publicKeysOf(nkeys) });
  const configText = present.replaceAll(
    /^ *"(?:\$SRV\.VITALS|\$JS\.API\.CONSUMER\.INFO\.AUDIT\.copy)"\n/gmu,
    '',
  );
  assert.notEqual(configText, present);
  await using nats = await natsForTests({ configText });
  const login = (user: BusUser) => ({ servers: nats.url, nkeySeed: nkeys[user].seed, name: 'test', logger });
  await using provisioner = await connectBus({ ...login('provisioner'), user: 'provisioner' });
  await provisioner.provisionStreams({ maxEventsBytes: 16 * MIB, maxAuditBytes: 16 * MIB });
  await using api = await connectBus({ ...login('pillar-api'), user: 'pillar-api' });
  await using inspector = await connectInspector(login('operator'));
  const [survey, readers] = await Promise.all([api.survey(), inspector.consumers()]);
  assert.deepEqual(survey.vitals, []);
  for (const found of [survey.consumers, readers]) assert.ok(found.some(({ name }) => name === 'file'));
});
