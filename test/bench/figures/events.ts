import { randomUUID } from 'node:crypto';
import { AckPolicy, jetstream, jetstreamManager, RetentionPolicy } from '@nats-io/jetstream';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { outsideOf } from '../../events/world.ts';
import { natsForTests } from '../../support/servers.ts';
import { stackForTests } from '../../support/stack.ts';
import { against, type Figure } from '../figure.ts';
import { interleave } from '../measure.ts';

const AT_ONCE = 64;
const SUBJECT = 'colonnade.publish.v1.shop';
const STREAM = 'INBOX_shop';

/** Measures the overhead of validating, storing and copying an event, compared with JetStream alone. */
export const events: Figure = {
  name: 'events',
  about:
    'events from one service to one subscriber over NATS, compared with a bare JetStream publisher and consumer',
  async measure({ repeats, trialMs }) {
    await using owned = new AsyncDisposableStack();
    const { stack } = owned.use(
      await stackForTests({ exchangePort: 0, syncAlways: true, env: { EVENTS_PER_MINUTE: '100000000' } }),
    );
    const host = await outsideOf(stack).register('shop', {
      types: [{ type: 'order.placed' }],
      subscription: { events: ['shop:*'] },
    });
    const ours = owned.adopt(await host.login(), (one) => one.close());
    const server = owned.use(await natsForTests({ configText: 'jetstream { sync_interval: always }' }));
    const bare = owned.adopt(await connect({ servers: server.url, noAsyncTraces: true }), (one) =>
      one.close(),
    );
    const manager = await jetstreamManager(bare);
    await manager.streams.add({ name: STREAM, subjects: [SUBJECT], retention: RetentionPolicy.Workqueue });
    await manager.consumers.add(STREAM, { durable_name: 'shop', ack_policy: AckPolicy.Explicit });
    const found = await interleave(repeats, {
      ours: () => pass(ours, trialMs),
      floor: () => pass(bare, trialMs),
    });
    const row = {
      what: 'events, one service to one subscriber',
      unit: 'events/s',
      better: 'higher',
    } as const;
    const floorIs = 'a bare JetStream work queue with the same sync setting';
    const reason = 'pillar-api checks each event, two servers store it, and hook-runner reads it too';
    return [
      against({ ...row, ours: found.ours.rate, floor: found.floor.rate, floorIs, reason }, { atLeast: 0.6 }),
    ];
  },
};

/** Publishes for `forMs`, and stops the clock when the last event arrives. */
async function pass(connection: NatsConnection, forMs: number): Promise<{ rate: number }> {
  const client = jetstream(connection);
  const messages = await (await client.consumers.get(STREAM, 'shop')).consume({ max_messages: 500 });
  const startedMs = performance.now();
  const publish = (id: string) =>
    client.publish(SUBJECT, JSON.stringify({ id, type: 'order.placed', data: { total: 42 } }), { msgID: id });
  const last = randomUUID();
  const send = async () => {
    while (performance.now() - startedMs < forMs) await publish(randomUUID());
  };
  const receive = async () => {
    let count = 0;
    for await (const message of messages) {
      message.ack();
      count += 1;
      if (message.json<{ id: string }>().id === last) break;
    }
    return count;
  };
  const [count] = await Promise.all([
    receive(),
    Promise.all(Array.from({ length: AT_ONCE }, send)).then(() => publish(last)),
  ]);
  return { rate: (count * 1000) / (performance.now() - startedMs) };
}
