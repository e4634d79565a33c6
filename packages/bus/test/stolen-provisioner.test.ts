import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { AUDIT_STREAM, auditSubject, EVENTS_STREAM, kmsSeal } from '@colonnade/contracts';
import { type RealBus, startRealBus } from '@colonnade/test-support/real-bus';
import { waitFor } from '@colonnade/test-support/wait-for';
import { AckPolicy, DeliverPolicy, type JetStreamManager, jetstreamManager } from '@nats-io/jetstream';

/** A request to encrypt a value, as it appears on the bus. */
const SEAL_REQUEST = '{"items":[{"value":"correct horse"}]}';

const SECOND_NS = 1_000_000_000;

/**
 * NATS has no permission narrower than updating a stream or creating a consumer, so the provisioner can do all of the
 * following.
 */
describe('a stolen provisioner nkey', () => {
  let bus: RealBus;
  let manager: JetStreamManager;
  const intercepted: string[] = [];
  before(async () => {
    bus = await startRealBus({ auditWebhook: true });
    const thief = await bus.connectRaw('provisioner');
    manager = await jetstreamManager(thief, { checkAPI: false });
    const callback = (_: unknown, { data }: { data: Uint8Array }) =>
      void intercepted.push(Buffer.from(data).toString());
    thief.subscribe('_INBOX.provisioner.stolen', { callback });
  });
  after(() => bus[Symbol.asyncDispose]());

  const publish = async (user: 'pillar-api', subject: string, text: string) => {
    const connection = await bus.connectRaw(user);
    connection.publish(subject, text);
    await connection.flush();
  };
  const countMessages = async (stream: string) => (await manager.streams.info(stream)).state.messages;

  test('can read records through a consumer that delivers to its own inbox', async () => {
    await manager.consumers.delete(AUDIT_STREAM, 'webhook');
    await manager.consumers.add(AUDIT_STREAM, {
      durable_name: 'webhook',
      deliver_subject: '_INBOX.provisioner.stolen',
      ack_policy: AckPolicy.None,
      deliver_policy: DeliverPolicy.All,
    });
    await publish('pillar-api', auditSubject('pillar-api'), '{"a":"record"}');
    await waitFor('the record', () => intercepted.includes('{"a":"record"}'));
  });

  test('can make a stream capture requests, and so read values before they are encrypted', async () => {
    const { config } = await manager.streams.info(AUDIT_STREAM);
    await manager.streams.update(AUDIT_STREAM, {
      ...config,
      subjects: [...config.subjects, kmsSeal.subject],
      no_ack: true,
    });
    await publish('pillar-api', kmsSeal.subject, SEAL_REQUEST);
    await waitFor('the value', () => intercepted.includes(SEAL_REQUEST));
  });

  test('can make a stream discard its messages', async () => {
    for (let i = 0; i < 3; i += 1) await publish('pillar-api', 'colonnade.events.v1.pillar.created', '{}');
    await waitFor('the events', async () => (await countMessages(EVENTS_STREAM)) === 3);
    const { config } = await manager.streams.info(EVENTS_STREAM);
    await manager.streams.update(EVENTS_STREAM, {
      ...config,
      max_age: SECOND_NS,
      duplicate_window: SECOND_NS,
    });
    await waitFor('them to be gone', async () => (await countMessages(EVENTS_STREAM)) === 0);
  });

  test('cannot call a service, publish, or purge or delete a stream', async () => {
    const raw = await bus.connectRaw('provisioner');
    await assert.rejects(raw.request(kmsSeal.subject, SEAL_REQUEST, { timeout: 500 }));
    for (const stream of [AUDIT_STREAM, EVENTS_STREAM]) {
      await assert.rejects(manager.streams.purge(stream));
      await assert.rejects(manager.streams.delete(stream));
    }
  });
});
