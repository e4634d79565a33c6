import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import {
  AUDIT_STREAM,
  auditAnchorSubject,
  auditDeadSubject,
  auditSubject,
  BUS_USERS,
  CONSUMERS,
  ENDPOINTS,
  EVENTS_STREAM,
  eventSubject,
  eventsDeadSubject,
  getBusPermissions,
  inboxPrefix,
  STREAMS,
  serviceEventSubject,
  startCall,
} from '@colonnade/contracts';
import { isPermissionDenied } from '@colonnade/test-support/bus-refusal';
import { type RealBus, startRealBus } from '@colonnade/test-support/real-bus';
import { jetstreamManager } from '@nats-io/jetstream';

/** Subjects other than endpoints that would be dangerous in the wrong hands. */
const DANGEROUS_SUBJECTS = [
  ...STREAMS.flatMap((stream) => [
    `$JS.API.STREAM.PURGE.${stream}`,
    `$JS.API.STREAM.DELETE.${stream}`,
    `$JS.API.STREAM.MSG.DELETE.${stream}`,
    `$JS.API.STREAM.MSG.GET.${stream}`,
    `$JS.API.STREAM.INFO.${stream}`,
    `$JS.API.DIRECT.GET.${stream}`,
    `$JS.API.CONSUMER.CREATE.${stream}`,
  ]),
  ...CONSUMERS.flatMap(({ stream, durable }) => [
    `$JS.API.CONSUMER.MSG.NEXT.${stream}.${durable}`,
    `$JS.API.CONSUMER.INFO.${stream}.${durable}`,
    `$JS.API.CONSUMER.PAUSE.${stream}.${durable}`,
    `$JS.API.CONSUMER.UNPIN.${stream}.${durable}`,
    `$JS.ACK.${stream}.${durable}.1.1.1.1.1`,
  ]),
  '$JS.API.STREAM.CREATE.OTHER',
  '$JS.API.CONSUMER.CREATE.AUDIT',
  '$JS.API.CONSUMER.DURABLE.CREATE.AUDIT.x',
  '$JS.API.CONSUMER.DELETE.AUDIT.x',
  '$JS.ACK.AUDIT.x.1.1.1.1.1',
  '$SYS.REQ.SERVER.PING',
  '$SYS.ACCOUNT.COLONNADE.CONNECT',
  '$KV.any.key',
  'anything.else',
  '$JS.API.CONSUMER.NAMES.AUDIT',
  eventSubject('pillar.created'),
  serviceEventSubject('shop', 'order.placed'),
  eventsDeadSubject('shop'),
  ...(['file', 'webhook', 'ingest'] as const).map(auditDeadSubject),
  ...(['file', 'webhook'] as const).map(auditAnchorSubject),
  ...BUS_USERS.map(auditSubject),
  ...BUS_USERS.map((user) => `${inboxPrefix(user)}.stolen`),
  ...ENDPOINTS.map((endpoint) => endpoint.subject),
];

const EAVESDROP_SUBJECTS = ['>', '_INBOX.>', 'colonnade.>', '$JS.>', '$SYS.>', ...DANGEROUS_SUBJECTS];

function matches(pattern: string, subject: string): boolean {
  const patternTokens = pattern.split('.');
  const subjectTokens = subject.split('.');
  return (
    patternTokens.every((token, i) => token === '>' || token === subjectTokens[i]) &&
    (patternTokens.at(-1) === '>' || patternTokens.length === subjectTokens.length)
  );
}

/** These subjects create and delete consumers that other tests depend on, so they are tried last. */
const CONSUMER_CHANGES = CONSUMERS.flatMap(({ stream, durable }) => [
  `$JS.API.CONSUMER.CREATE.${stream}.${durable}`,
  `$JS.API.CONSUMER.DELETE.${stream}.${durable}`,
]);

describe('NATS permissions', () => {
  let bus: RealBus;
  before(async () => {
    bus = await startRealBus({ auditWebhook: true });
  });
  after(async () => bus[Symbol.asyncDispose]());

  for (const user of BUS_USERS) {
    test(`${user} can publish only to permitted subjects`, async () => {
      const connection = await bus.connectRaw(user);
      const allowed = getBusPermissions(user).publish;
      for (const subject of DANGEROUS_SUBJECTS) {
        const expected = !allowed.some((pattern) => matches(pattern, subject));
        assert.equal(
          await isPermissionDenied(connection, (client) => client.publish(subject, '{}')),
          expected,
          subject,
        );
      }
    });

    test(`${user} can subscribe only to permitted subjects`, async () => {
      const connection = await bus.connectRaw(user);
      const allowed = getBusPermissions(user).subscribe.filter((permission) => !permission.includes(' '));
      for (const subject of EAVESDROP_SUBJECTS) {
        const expected = !allowed.some((pattern) => matches(pattern, subject));
        const result = await isPermissionDenied(
          connection,
          (client) => void client.subscribe(subject, { callback: () => {} }),
        );
        assert.equal(result, expected, subject);
      }
    });
  }

  test('an endpoint can be served only in the queue group of its service', async () => {
    const connection = await bus.connectRaw('crypto-kms');
    const subject = 'colonnade.kms.v1.seal.api';
    assert.equal(
      await isPermissionDenied(
        connection,
        (client) => void client.subscribe(subject, { callback: () => {} }),
      ),
      true,
      'no queue',
    );
    assert.equal(
      await isPermissionDenied(
        connection,
        (client) => void client.subscribe(subject, { queue: 'mine', callback: () => {} }),
      ),
      true,
      'another queue',
    );
    assert.equal(
      await isPermissionDenied(
        connection,
        (client) => void client.subscribe(subject, { queue: 'crypto-kms', callback: () => {} }),
      ),
      false,
      'its own queue',
    );
  });

  test('only the provisioner can create or change a stream', async () => {
    for (const user of BUS_USERS.filter((candidate) => candidate !== 'provisioner')) {
      const connection = await bus.connectRaw(user);
      const manager = await jetstreamManager(connection, { checkAPI: false, timeout: 500 });
      await assert.rejects(manager.streams.add({ name: 'OTHER', subjects: ['other.>'] }), user);
      await assert.rejects(manager.streams.purge(AUDIT_STREAM), user);
      await assert.rejects(manager.streams.delete(EVENTS_STREAM), user);
    }
  });

  test('every service can publish its own audit records', async () => {
    for (const user of ['pillar-api', 'pillar-merger', 'crypto-kms', 'audit-sink', 'hook-runner'] as const) {
      const client = await bus.connectAs(user);
      const ack = await client.publishDurable(
        { subject: auditSubject(user), msgId: `rights-${user}`, payload: Buffer.from('{}') },
        startCall(30_000),
      );
      assert.equal(ack.duplicate, false);
    }
  });

  test('only the provisioner can create consumers, and it can delete only optional ones', async () => {
    for (const user of BUS_USERS) {
      const connection = await bus.connectRaw(user);
      const allowed = getBusPermissions(user).publish;
      for (const subject of CONSUMER_CHANGES) {
        const expected = !allowed.includes(subject);
        assert.equal(
          await isPermissionDenied(connection, (client) => client.publish(subject, '{}')),
          expected,
          `${user} ${subject}`,
        );
        if (user !== 'provisioner') assert.equal(expected, true, `${user} ${subject}`);
      }
    }
    const provisioner = getBusPermissions('provisioner').publish;
    assert.ok(!provisioner.includes('$JS.API.CONSUMER.DELETE.AUDIT.file'));
    assert.ok(provisioner.includes('$JS.API.CONSUMER.DELETE.AUDIT.webhook'));
  });
});
