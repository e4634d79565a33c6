import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, beforeEach, describe, test } from 'node:test';
import {
  type Bus,
  type ConsumeOptions,
  type Delivery,
  DONE_VERDICT,
  type MessageVerdict,
} from '@colonnade/bus';
import {
  AUDIT_STREAM,
  auditFileConsumer,
  auditSubject,
  auditWebhookConsumer,
  EVENTS_STREAM,
  kmsMac,
  startCall,
} from '@colonnade/contracts';
import { disableRedelivery, type RealBus, startRealBus } from '@colonnade/test-support/real-bus';
import { waitFor } from '@colonnade/test-support/wait-for';
import { jetstreamManager } from '@nats-io/jetstream';

const PULL = { maxMessages: 10, maxBytes: 8 * 1024 * 1024, waitMs: 500, fillMs: 0 };

describe('a durable consumer', () => {
  let bus: RealBus;
  let api: Bus;
  let sink: Bus;
  before(async () => {
    bus = await startRealBus({ auditWebhook: true });
    api = await bus.connectAs('pillar-api');
    sink = await bus.connectAs('audit-sink');
  });
  after(() => bus[Symbol.asyncDispose]());

  const publish = async (...texts: string[]) => {
    for (const text of texts) {
      const message = {
        subject: auditSubject('pillar-api'),
        msgId: randomUUID(),
        payload: Buffer.from(text),
      };
      await api.publishDurable(message, startCall(5000));
    }
  };
  const decodePayload = ({ payload }: Delivery) => Buffer.from(payload).toString();

  /** Consumes messages until the work is done, and returns the delivered batches. */
  const consumeDuring = async (
    consumer: typeof auditFileConsumer,
    handle: ConsumeOptions['handle'],
    work: (batches: string[][]) => Promise<void>,
    overrides: Partial<ConsumeOptions> = {},
  ) => {
    const batches: string[][] = [];
    const stop = new AbortController();
    const done = sink.consume(
      consumer,
      {
        pull: () => PULL,
        confirm: true,
        onFailure: () => {},
        ...overrides,
        handle: (batch, signal) => {
          batches.push(batch.map(decodePayload));
          return handle(batch, signal);
        },
      },
      stop.signal,
    );
    try {
      await work(batches);
    } finally {
      stop.abort();
      await done;
    }
    return batches;
  };
  const ackAll: ConsumeOptions['handle'] = async (batch) => batch.map(() => DONE_VERDICT);
  /** Drain both consumers so that each test starts with no pending messages. */
  beforeEach(async () => {
    for (const consumer of [auditFileConsumer, auditWebhookConsumer]) {
      await consumeDuring(consumer, ackAll, async () => {
        await waitFor('nothing waiting', async () => (await sink.readConsumerState(consumer)).waiting === 0);
      });
    }
  });

  test('delivers batches of the requested size in stream order, and trims messages that both consumers have', async () => {
    const texts = Array.from({ length: 35 }, (_, i) => `m${i}`);
    await publish(...texts);
    for (const consumer of [auditFileConsumer, auditWebhookConsumer]) {
      const batches = await consumeDuring(consumer, ackAll, async (received) => {
        await waitFor('all', () => received.flat().length >= 35);
      });
      assert.deepEqual(batches.flat(), texts);
      assert.ok(batches.every((batch) => batch.length <= 10));
    }
    const { stream, waiting } = await sink.readConsumerState(auditFileConsumer);
    assert.deepEqual([waiting, stream.bytes], [0, 0]);
  });

  test('an unexpected failure raises an alert, and the whole batch is redelivered', async () => {
    await publish('one', 'two');
    const alerts: [string, number][] = [];
    let failuresLeft = 2;
    const batches = await consumeDuring(
      auditWebhookConsumer,
      async (batch) => {
        failuresLeft -= 1;
        if (failuresLeft >= 0) throw new Error('who knows');
        return batch.map(() => DONE_VERDICT);
      },
      async () => {
        await waitFor('both', async () => (await sink.readConsumerState(auditWebhookConsumer)).waiting === 0);
      },
      { onFailure: (error, attempt) => alerts.push([error.code, attempt]) },
    );
    assert.ok(alerts.length >= 2 && alerts.every(([code]) => code === 'internal'));
    assert.deepEqual(new Set(batches.flat()), new Set(['one', 'two']));
  });

  test('a poison message is dropped only after its dead letter is stored', async () => {
    await publish('good', 'poison', 'better');
    let tries = 0;
    const batches = await consumeDuring(
      auditWebhookConsumer,
      async (batch) =>
        batch.map((delivery): MessageVerdict => {
          if (decodePayload(delivery) !== 'poison') return DONE_VERDICT;
          return {
            kind: 'poison',
            publishDeadLetter: async () => {
              tries += 1;
              if (tries < 3) throw new Error('the dead letters are full');
            },
          };
        }),
      async () => {
        await waitFor(
          'nothing left',
          async () => (await sink.readConsumerState(auditWebhookConsumer)).waiting === 0,
        );
      },
    );
    assert.equal(tries, 3);
    assert.deepEqual(batches.flat().filter((text) => text === 'poison').length, 3);
    assert.deepEqual(batches.flat().filter((text) => text === 'good').length, 1);
  });

  test('with cumulative acknowledgment, nothing is acknowledged past a message that must be redelivered', async () => {
    await publish('a', 'b', 'c', 'd');
    let first = true;
    const batches = await consumeDuring(
      auditFileConsumer,
      async (batch) =>
        batch.map((delivery): MessageVerdict => {
          if (!first || decodePayload(delivery) !== 'b') return DONE_VERDICT;
          first = false;
          return { kind: 'later', delayMs: 50 };
        }),
      async () => {
        await waitFor(
          'nothing left',
          async () => (await sink.readConsumerState(auditFileConsumer)).waiting === 0,
        );
      },
    );
    const countDeliveries = (text: string) => batches.flat().filter((delivered) => delivered === text).length;
    assert.deepEqual(
      [countDeliveries('a'), countDeliveries('b'), countDeliveries('c'), countDeliveries('d')],
      [1, 2, 2, 2],
    );
  });

  test('a batch that takes longer than the ack wait is not delivered twice', async () => {
    // Long enough that a stalled machine cannot miss every heartbeat within one ack wait.
    const slowAckConsumer = { ...auditFileConsumer, ackWaitMs: 6000 };
    const manager = await jetstreamManager(await bus.connectObserver());
    await manager.consumers.update(slowAckConsumer.stream, slowAckConsumer.durable, {
      ack_wait: slowAckConsumer.ackWaitMs * 1e6,
    });
    await publish('slow');
    const batches = await consumeDuring(
      slowAckConsumer,
      async (batch) => {
        await new Promise((resolve) => setTimeout(resolve, slowAckConsumer.ackWaitMs * 1.3));
        return batch.map(() => DONE_VERDICT);
      },
      async (received) => {
        // The server briefly counts a message as pending after confirming its acknowledgment.
        await waitFor('the batch', () => received.length > 0);
        await waitFor('it', async () => (await sink.readConsumerState(auditFileConsumer)).waiting === 0);
      },
    );
    assert.deepEqual(batches, [['slow']]);
  });

  test('waits for a full batch up to the time limit, and no longer', async () => {
    await publish('x1');
    const batches = await consumeDuring(
      auditWebhookConsumer,
      ackAll,
      async (received) => {
        await publish('x2', 'x3');
        await waitFor('the batch', () => received.flat().length === 3);
      },
      { pull: () => ({ ...PULL, fillMs: 3000 }) },
    );
    assert.deepEqual(batches[0], ['x1', 'x2', 'x3']);
  });

  test('pauses between batches', async () => {
    const sinceMs = performance.now();
    await publish('s1');
    const spacingMs = 300;
    let handledMs = 0;
    const handle: ConsumeOptions['handle'] = (batch, signal) => {
      handledMs = performance.now();
      return ackAll(batch, signal);
    };
    await consumeDuring(
      auditWebhookConsumer,
      handle,
      (received) => waitFor('the batch', () => received.length > 0).then(() => {}),
      { pull: () => ({ ...PULL, spacingMs }) },
    );
    assert.ok(handledMs - sinceMs >= spacingMs - 10);
  });

  test('messages being fetched at shutdown go to the next reader immediately', async () => {
    await disableRedelivery(bus, auditWebhookConsumer);
    await publish('p1', 'p2', 'p3');
    const pullOne = () => ({ ...PULL, maxMessages: 1 });
    const stop = new AbortController();
    const received: string[] = [];
    await sink.consume(
      auditWebhookConsumer,
      {
        pull: pullOne,
        confirm: true,
        onFailure: () => {},
        handle: async (batch) => {
          received.push(...batch.map(decodePayload));
          stop.abort();
          return batch.map(() => DONE_VERDICT);
        },
      },
      stop.signal,
    );
    const rest = await consumeDuring(auditWebhookConsumer, ackAll, async (batches) => {
      await waitFor('the rest', () => received.length + batches.flat().length >= 3);
    });
    assert.deepEqual([...received, ...rest.flat()], ['p1', 'p2', 'p3']);
  });

  test('a message sent to the last pull of a stopping reader goes to the next reader', async () => {
    await disableRedelivery(bus, auditWebhookConsumer);
    const manager = await jetstreamManager(await bus.connectObserver());
    const { stream, durable } = auditWebhookConsumer;
    await publish('on its way');
    const stop = new AbortController();
    await sink.consume(
      auditWebhookConsumer,
      {
        pull: () => ({ ...PULL, waitMs: 5000 }),
        confirm: true,
        async handle() {
          await waitFor(
            'the next pull',
            async () => (await manager.consumers.info(stream, durable)).num_waiting,
          );
          stop.abort();
          throw new Error('the message is to come again');
        },
        // Simulate a busy process. Meanwhile the server redelivers the message, which sits unread in the socket.
        onFailure: () => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600),
      },
      stop.signal,
    );
    await consumeDuring(auditWebhookConsumer, ackAll, async (batches) => {
      await waitFor('the message', () => batches.flat().includes('on its way'));
    });
  });

  test('continues after a server restart', async () => {
    await consumeDuring(auditFileConsumer, ackAll, async (received) => {
      await publish('before');
      await waitFor('before', () => received.flat().includes('before'));
      await bus.nats.kill('SIGKILL');
      await bus.nats.restart();
      await waitFor('the bus', async () => {
        await publish('after');
        return true;
      });
      await waitFor('after', () => received.flat().includes('after'), { limitMs: 20_000 });
    });
  });

  test('a missing confirmation does not lose the batches after it', async () => {
    const texts = Array.from({ length: 40 }, (_, i) => `kept-${i}`);
    await publish(...texts);
    const manager = await jetstreamManager(await bus.connectObserver());
    let stopped = false;
    let alerts = 0;
    await consumeDuring(
      auditWebhookConsumer,
      async (batch) => {
        if (!stopped) {
          stopped = true;
          const countAckPending = async () =>
            (await manager.consumers.info(AUDIT_STREAM, 'webhook')).num_ack_pending;
          await waitFor('the next batch to be fetched', async () => (await countAckPending()) >= 20);
          await bus.nats.kill('SIGSTOP');
        }
        return batch.map(() => DONE_VERDICT);
      },
      async (received) => {
        await waitFor('the alert', () => alerts > 0);
        await bus.nats.kill('SIGCONT');
        await waitFor('all', () => texts.every((text) => received.flat().includes(text)), {
          limitMs: 25_000,
        });
        const isDrained = async () => (await sink.readConsumerState(auditWebhookConsumer)).waiting === 0;
        await waitFor('nothing left', isDrained, { limitMs: 25_000 });
      },
      {
        onFailure: () => {
          alerts += 1;
        },
      },
    );
  });

  test('handles only one more batch while waiting for a confirmation', async () => {
    await publish(...Array.from({ length: 40 }, (_, i) => `ahead-${i}`));
    const manager = await jetstreamManager(await bus.connectObserver());
    const countAckPending = async () =>
      (await manager.consumers.info(AUDIT_STREAM, 'webhook')).num_ack_pending;
    let handled = 0;
    let handledAtAlert: number | undefined;
    await consumeDuring(
      auditWebhookConsumer,
      async (batch) => {
        if (handled === 0) {
          await waitFor('the next batch to be sent', async () => (await countAckPending()) >= 20);
          // The ping follows the batch on the same connection, so the batch has arrived once the ping returns.
          await sink.ping();
          await bus.nats.kill('SIGSTOP');
        }
        handled += 1;
        return batch.map(() => DONE_VERDICT);
      },
      async () => {
        try {
          await waitFor('the alert', () => handledAtAlert !== undefined);
        } finally {
          await bus.nats.kill('SIGCONT');
        }
        assert.equal(handledAtAlert, 2);
        const isDrained = async () => (await sink.readConsumerState(auditWebhookConsumer)).waiting === 0;
        await waitFor('nothing left', isDrained, { limitMs: 25_000 });
      },
      {
        onFailure: () => {
          handledAtAlert ??= handled;
        },
      },
    );
  });

  test('a consumer that does not exist yet is reported as not found', async () => {
    const manager = await jetstreamManager(await bus.connectObserver());
    const { stream, durable } = auditWebhookConsumer;
    await manager.consumers.delete(stream, durable);
    await assert.rejects(sink.readConsumerState(auditWebhookConsumer), { code: 'not_found' });
    const sizes = { maxEventsBytes: 16 * 1024 * 1024, maxAuditBytes: 16 * 1024 * 1024, replicas: 1 };
    await (await bus.connectAs('provisioner')).provisionStreams({ ...sizes, auditWebhook: true });
    assert.equal((await sink.readConsumerState(auditWebhookConsumer)).waiting, 0);
  });

  test('a reader cannot reach an API or an endpoint by naming it as the reply subject', async () => {
    // The server uses its own permissions to deliver to whatever subject a pull request names, and NATS cannot restrict
    // that.
    let handled = 0;
    const kms = await bus.connectAs('crypto-kms');
    await kms.serve({ name: 'crypto-kms', version: '0.1.0', description: 'test' }, [
      {
        endpoint: kmsMac,
        handle: async () => {
          handled += 1;
          return { mac_hex: 'ab'.repeat(32) };
        },
      },
    ]);
    const manager = await jetstreamManager(await bus.connectObserver());
    const readStreamSizes = async () =>
      Promise.all(
        [AUDIT_STREAM, EVENTS_STREAM].map(
          async (stream) => (await manager.streams.info(stream)).config.max_bytes,
        ),
      );
    const before = await readStreamSizes();
    const thief = await bus.connectRaw('audit-sink');
    const { stream, durable } = auditWebhookConsumer;
    for (const reply of [
      `$JS.API.STREAM.PURGE.${EVENTS_STREAM}`,
      `$JS.API.STREAM.DELETE.${EVENTS_STREAM}`,
      `$JS.API.STREAM.UPDATE.${AUDIT_STREAM}`,
      kmsMac.subject,
    ]) {
      await publish(`{"sha256_hex":"${'ab'.repeat(32)}"}`);
      const options = JSON.stringify({ batch: 1, no_wait: true });
      thief.publish(`$JS.API.CONSUMER.MSG.NEXT.${stream}.${durable}`, options, { reply });
      await thief.flush();
    }
    await api.request(kmsMac, { sha256_hex: 'cd'.repeat(32) }, startCall(30_000));
    assert.equal(handled, 1, 'only the honest request was handled');
    assert.deepEqual(await readStreamSizes(), before);
  });
});

test('the reader of a missing consumer is told how to create it', async () => {
  // The webhook consumer is created only when a webhook is configured.
  await using bus = await startRealBus({ auditWebhook: false });
  const sink = await bus.connectAs('audit-sink');
  const stop = new AbortController();
  const { promise, resolve } = Promise.withResolvers<string>();
  const done = sink.consume(
    auditWebhookConsumer,
    {
      pull: () => PULL,
      confirm: true,
      handle: async () => [],
      onFailure: ({ message }) => resolve(message),
    },
    stop.signal,
  );
  assert.match(await promise, /^AUDIT webhook cannot be read: 503; .*lib\/provision\.cjs streams/u);
  stop.abort();
  await done;
});
