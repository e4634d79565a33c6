import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Bus,
  connectExchange,
  DONE_VERDICT,
  deriveExchangeUserKey,
  renderExchangeAccounts,
} from '@colonnade/bus';
import {
  AUDIT_SUBJECTS,
  auditFileConsumer,
  type ConsumerDefinition,
  serviceEventHooksConsumer,
  TASK_STATES_STREAM,
} from '@colonnade/contracts';
import { startTestNats } from '@colonnade/test-support/servers';
import { waitFor } from '@colonnade/test-support/wait-for';
import { AckPolicy, jetstreamManager } from '@nats-io/jetstream';
import { connect, nkeyAuthenticator } from '@nats-io/transport-node';
import { MIB, startSharedAccount } from './shared-account.ts';

/** @returns the subject of the first message, or the first failure */
async function readOnce(bus: Bus, consumer: ConsumerDefinition): Promise<string> {
  const stop = new AbortController();
  await bus.consume(
    consumer,
    {
      pull: () => ({ maxMessages: 1, maxBytes: MIB, waitMs: 200, fillMs: 0 }),
      confirm: true,
      onFailure: ({ message }) => stop.abort(message),
      async handle(batch) {
        stop.abort(batch[0]?.subject);
        return batch.map(() => DONE_VERDICT);
      },
    },
    stop.signal,
  );
  return stop.signal.reason;
}

test("provisioning names all of another application's streams that are in the way, and changes nothing", async () => {
  await using nats = await startSharedAccount();
  await nats.addShopStream('EVENTS');
  await nats.addShopStream('AUDIT', { subjects: ['shop.AUDIT', AUDIT_SUBJECTS] });
  await nats.addShopStream(TASK_STATES_STREAM);
  await nats.shop.streams.add({ name: 'EVENTS_DEAD', mirror: { name: 'EVENTS' } });
  await nats.addShopStream('ARCHIVE', { subjects: ['shop.ARCHIVE', 'colonnade.audit-dead.>'] });
  const read = async () => (await nats.readStreams()).map(({ config }) => config);
  const before = await read();
  await assert.rejects(nats.provision(), {
    code: 'misconfigured',
    message:
      /^nothing was changed.*EVENTS belongs.*shop\.EVENTS.*AUDIT belongs.*EVENTS_DEAD belongs.*KV_colonnade-tasks belongs.*ARCHIVE already/su,
  });
  assert.deepEqual(await read(), before);
});

test('a stream with the name of an optional one is in the way only once that is wanted', async () => {
  await using nats = await startSharedAccount();
  const names = ['HOOK_HISTORY', 'KMS_STATE', 'SHARED_FILES'];
  for (const name of names) await nats.addShopStream(name, { max_bytes: MIB, allow_direct: true });
  const before = await nats.readStreams();
  await nats.provision();
  await nats.startService('pillar-api');
  assert.deepEqual(await (await nats.connectAs('crypto-kms')).readEntries('KMS_STATE', 0), []);
  await assert.rejects(nats.provision({ kmsState: true }), /KMS_STATE belongs to another application/u);
  assert.deepEqual(
    (await nats.readStreams()).filter(({ config }) => names.includes(config.name)),
    before,
  );
});

test("services refuse to start on another application's streams, and neither read nor trim them", async () => {
  await using nats = await startSharedAccount();
  for (const consumer of [auditFileConsumer, serviceEventHooksConsumer]) {
    const { stream, durable, user } = consumer;
    await nats.addShopStream(stream);
    await nats.shop.consumers.add(stream, { durable_name: durable, ack_policy: AckPolicy.Explicit });
    assert.match(await readOnce(await nats.connectAs(user), consumer), /belongs to another application/u);
    assert.equal((await nats.shop.consumers.info(stream, durable)).num_pending, 1);
  }
  await assert.rejects((await nats.connectAs('pillar-api')).trimStream('EVENTS_EXTERNAL', 1), /belongs to/u);
  // A service starts anyway if NATS is slow to answer.
  await waitFor('the refusal', async () => {
    await assert.rejects(nats.startService('pillar-api'), {
      code: 'misconfigured',
      message: /AUDIT belongs.*EVENTS_EXTERNAL belongs/su,
    });
    return true;
  });
});

test("one of Colonnade's streams is still recognized after someone has added a subject", async () => {
  await using nats = await startSharedAccount();
  await nats.provision();
  await nats.shop.streams.update('AUDIT', { subjects: [AUDIT_SUBJECTS, 'added'] });
  await nats.startService('audit-sink');
  await nats.provision();
});

test('a provisioner that lacks a permission is told where to find the whole list', async () => {
  for (const denied of ['API.INFO', 'STREAM.NAMES', 'STREAM.INFO', 'STREAM.CREATE']) {
    await using nats = await startSharedAccount({ denies: (subject) => subject.includes(denied) });
    await assert.rejects(nats.provision(), new RegExp(`${denied}.*nats-permissions`, 'u'));
  }
});

test("another application's stream on the exchange is not listed, replaced or deleted as an inbox", async () => {
  const key = crypto.randomUUID();
  await using server = await startTestNats({ configText: renderExchangeAccounts(key) });
  const authenticator = nkeyAuthenticator(deriveExchangeUserKey(key, 'EXCHANGE').getSeed());
  await using other = await connect({ servers: server.url, authenticator });
  const { streams } = await jetstreamManager(other);
  const { config } = await streams.add({ name: 'INBOX_mail', subjects: ['mail.>'] });
  await using exchange = await connectExchange({
    servers: server.url,
    key,
    replicas: 1,
    attemptsS: [60],
    logger: { info() {}, warn() {}, error() {} },
    authenticate: async () => undefined,
    onPublication() {},
    fitness: undefined,
  });
  await exchange.getInbox('shop').prepare('first');
  assert.deepEqual(await exchange.listInboxes(), ['shop']);
  const conflict = { code: 'conflict', message: /INBOX_mail belongs to another application/u };
  await assert.rejects(exchange.getInbox('mail').prepare('first'), conflict);
  await assert.rejects(exchange.getInbox('mail').delete(), conflict);
  assert.deepEqual((await streams.info('INBOX_mail')).config, config);
});
