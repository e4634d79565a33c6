import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { DONE_VERDICT } from '@colonnade/bus';
import {
  AUDIT_ANCHOR_STREAM,
  AUDIT_STREAM,
  AUDIT_SUBJECTS,
  auditAnchorSubject,
  auditFileConsumer,
  auditSubject,
  EVENTS_DEAD_STREAM,
  SERVICE_EVENTS_STREAM,
  STREAMS,
  startCall,
} from '@colonnade/contracts';
import { type RealBus, startRealBus } from '@colonnade/test-support/real-bus';
import { waitFor } from '@colonnade/test-support/wait-for';
import { jetstreamManager, RetentionPolicy } from '@nats-io/jetstream';
import { planStreams } from '../src/provision.ts';

const SIZES = { maxEventsBytes: 16 * 1024 * 1024, maxAuditBytes: 16 * 1024 * 1024, replicas: 1 };

describe('the streams', () => {
  let bus: RealBus;
  before(async () => {
    bus = await startRealBus();
  });
  after(() => bus[Symbol.asyncDispose]());

  const getManager = async () => jetstreamManager(await bus.connectObserver());
  const publish = async (id: string) => {
    const api = await bus.connectAs('pillar-api');
    await api.publishDurable(
      { subject: auditSubject('pillar-api'), msgId: id, payload: Buffer.from(id) },
      startCall(30_000),
    );
  };
  const provision = async (auditWebhook: boolean) =>
    (await bus.connectAs('provisioner')).provisionStreams({ ...SIZES, auditWebhook });
  /** Returns a provisioner connection on which requests that match `pattern` fail with `message`. */
  const createFailingConnection = async (pattern: RegExp, message: string) => {
    const requestedSubjects: string[] = [];
    const connection = new Proxy(await bus.connectRaw('provisioner'), {
      get(target, property) {
        const member: unknown = Reflect.get(target, property, target);
        if (typeof member !== 'function') return member;
        if (property !== 'request') return member.bind(target);
        return (subject: string, ...rest: unknown[]) => {
          requestedSubjects.push(subject);
          if (pattern.test(subject)) throw new Error(message);
          return member.call(target, subject, ...rest);
        };
      },
    });
    return { connection, requestedSubjects };
  };
  const listConsumers = async () => {
    const names: string[] = [];
    for await (const { name } of (await getManager()).consumers.list(AUDIT_STREAM)) names.push(name);
    return names.sort();
  };

  test('AUDIT keeps what its consumers have not acknowledged; nobody can purge it or delete from it', async () => {
    const { config } = await (await getManager()).streams.info(AUDIT_STREAM);
    assert.equal(config.retention, RetentionPolicy.Interest);
    assert.deepEqual([config.deny_purge, config.deny_delete, config.discard], [true, true, 'new']);
    assert.equal(config.max_age, 0);
    await publish('kept');
    await assert.rejects((await getManager()).streams.purge(AUDIT_STREAM));
    const { state } = await (await getManager()).streams.info(AUDIT_STREAM);
    assert.equal(state.messages, 1);
  });

  test('new dead events evict old ones for each service separately, but service events are never evicted', async () => {
    const manager = await getManager();
    const { config: dead } = await manager.streams.info(EVENTS_DEAD_STREAM);
    assert.deepEqual([dead.discard, dead.max_msgs_per_subject, dead.deny_delete], ['old', 50, true]);
    const { config: events } = await manager.streams.info(SERVICE_EVENTS_STREAM);
    assert.deepEqual([events.discard, events.max_bytes], ['new', SIZES.maxEventsBytes / 4]);
    assert.ok(events.duplicate_window >= 3_600_000_000_000);
  });

  test('new anchors evict old ones, so a full stream of forged anchors pushes out the real ones', async () => {
    const manager = await getManager();
    const { config } = await manager.streams.info(AUDIT_ANCHOR_STREAM);
    assert.deepEqual([config.discard, config.deny_purge, config.deny_delete], ['old', true, true]);
    const thief = await bus.connectRaw('audit-sink');
    const publishAnchor = (text: string) => thief.publish(auditAnchorSubject('file'), text);
    publishAnchor('the true one');
    await thief.flush();
    const readFirstSeq = async () => (await manager.streams.info(AUDIT_ANCHOR_STREAM)).state.first_seq;
    const before = await waitFor('it to be stored', async () => {
      const { state } = await manager.streams.info(AUDIT_ANCHOR_STREAM);
      return state.messages > 0 ? state.last_seq : undefined;
    });
    for (let bytes = 0; bytes < config.max_bytes; bytes += 4096) publishAnchor('x'.repeat(4096));
    await thief.flush();
    await waitFor('it to be gone', async () => (await readFirstSeq()) > before);
  });

  test('messages stored before a stream became self-trimming are kept for its consumers', async () => {
    const manager = await getManager();
    await manager.streams.delete(AUDIT_STREAM);
    await manager.streams.add({
      name: AUDIT_STREAM,
      subjects: [AUDIT_SUBJECTS],
      retention: RetentionPolicy.Limits,
      max_age: 30 * 86_400_000_000_000,
      max_bytes: SIZES.maxAuditBytes,
    });
    for (const id of ['old-1', 'old-2', 'old-3']) await publish(id);
    await provision(false);
    const seen: string[] = [];
    const stop = new AbortController();
    const sink = await bus.connectAs('audit-sink');
    const reading = sink.consume(
      auditFileConsumer,
      {
        pull: () => ({ maxMessages: 10, maxBytes: 1_000_000, waitMs: 200, fillMs: 0 }),
        confirm: true,
        onFailure: () => {},
        handle: async (batch) => {
          seen.push(...batch.map(({ payload }) => Buffer.from(payload).toString()));
          return batch.map(() => DONE_VERDICT);
        },
      },
      stop.signal,
    );
    await waitFor('all', () => seen.length >= 3);
    stop.abort();
    await reading;
    assert.deepEqual(seen, ['old-1', 'old-2', 'old-3']);
    assert.equal((await manager.streams.info(AUDIT_STREAM)).config.max_age, 0);
  });

  test('the webhook consumer exists only when a webhook is configured, so no message waits for it otherwise', async () => {
    assert.deepEqual(await listConsumers(), ['file']);
    await provision(true);
    assert.deepEqual(await listConsumers(), ['file', 'webhook']);
    await provision(true);
    await provision(false);
    assert.deepEqual(await listConsumers(), ['file']);
  });

  test('the reader of the second log is removed only when it is explicitly turned off', async () => {
    const provisioner = await bus.connectAs('provisioner');
    await provisioner.provisionStreams({ auditCopy: true });
    await provisioner.provisionStreams({});
    assert.deepEqual((await listConsumers()).sort(), ['copy', 'file']);
    await provisioner.provisionStreams({ auditCopy: false });
    assert.deepEqual(await listConsumers(), ['file']);
  });

  test('publishing waits for a stream that is not available yet', async () => {
    const sink = await bus.connectAs('audit-sink');
    await (await getManager()).streams.delete(AUDIT_ANCHOR_STREAM);
    const message = { subject: auditAnchorSubject('file'), msgId: 'early', payload: Buffer.from('{}') };
    const [{ seq }] = await Promise.all([sink.publishDurable(message, startCall(30_000)), provision(false)]);
    assert.equal(seq, 1);
  });

  test('a server timeout is not mistaken for a missing stream or consumer', async () => {
    for (const pattern of [/STREAM\.INFO\.EVENTS/u, /CONSUMER\.INFO/u]) {
      const { connection, requestedSubjects } = await createFailingConnection(
        pattern,
        'no answer within the time',
      );
      await assert.rejects(planStreams(connection, SIZES, console), /no answer/u);
      assert.match(requestedSubjects.at(-1) ?? '', pattern);
    }
  });

  test('insufficient storage is a configuration error, but a temporary lack of resources is not', async () => {
    const grow = async (errorMessage: string) => {
      const { connection } = await createFailingConnection(/STREAM\.UPDATE/u, errorMessage);
      const plan = await planStreams(
        connection,
        { ...SIZES, maxEventsBytes: 2 * SIZES.maxEventsBytes },
        console,
      );
      await plan.apply();
    };
    await assert.rejects(grow('insufficient storage resources available'), { code: 'misconfigured' });
    await assert.rejects(grow('insufficient resources'), {
      name: 'Error',
      message: 'insufficient resources',
    });
  });

  test('provisioning again changes nothing but sizes', async () => {
    const manager = await getManager();
    const readConfigs = async () =>
      Promise.all(STREAMS.map(async (stream) => (await manager.streams.info(stream)).config));
    const before = await readConfigs();
    await provision(false);
    assert.deepEqual(await readConfigs(), before);
  });
});
