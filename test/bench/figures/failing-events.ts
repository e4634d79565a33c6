import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { createExchangeTestClient, type EnrolledHost } from '@colonnade/test-support/exchange-client';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type BenchFigure, type BenchRow, withRatioGoal } from '../figure.ts';
import { interleaveTrials, type LoadResult } from '../measure.ts';
import { createArrivalTracker } from '../support/arrivals.ts';
import {
  createHttpSender,
  createNatsSender,
  NO_EVENT_RATE_LIMIT,
  postAsHost,
  type SendEvent,
  startEventStack,
} from '../support/event-services.ts';
import { runPacedLoad } from '../support/paced-load.ts';

const FAILING_EVENTS = 20_000;
const BATCH = 100;
const PER_SECOND = 20;
const TYPES = [{ type: 'order.placed' }, { type: 'order.broken' }];

export const failingEventsFigure: BenchFigure = {
  name: 'failing-events',
  about: 'the delay of a good event behind 20,000 failing ones, compared with an empty inbox',
  async measure({ repeats, trialMs: ms }) {
    await using resources = new AsyncDisposableStack();
    const webhook = await startWebhook(resources);
    const env = {
      ...NO_EVENT_RATE_LIMIT,
      REQUESTS_BURST: '1000000',
      DELIVERY_ATTEMPTS_S: '7200,7200',
      WEBHOOK_ORIGINS: webhook.url,
    };
    const { stack } = resources.use(await startEventStack(env));
    const client = createExchangeTestClient(stack);
    const register = (id: string) =>
      client.register(id, { types: TYPES, subscription: { events: [`${id}:*`] } });
    const createWebhookSender = async (_: AsyncDisposableStack, [host]: readonly [EnrolledHost]) => {
      const subscription = { events: [`${host.id}:*`], webhook: webhook.url };
      await client.admin(`PUT /services/${host.id}/subscription`, subscription, { 'if-match': '*' });
      const send = () =>
        webhook.arrivals.roundTrip((id) => postAsHost(host, '/events', { id, type: 'order.placed' }));
      // The first event waits for the webhook's job to start.
      await send();
      return send;
    };
    const failing = await register('failing');
    const healthy = await register('healthy');
    await leaveUnacknowledged(failing);
    const runTrial = async (send: SendEvent): Promise<LoadResult> => {
      const { failures, ...result } = await runPacedLoad({ perSecond: PER_SECOND, ms }, send);
      if (failures.length > 0) throw failures[0];
      return result;
    };
    const rows: BenchRow[] = [];
    for (const [transport, createSender] of [
      ['HTTP', createHttpSender],
      ['NATS', createNatsSender],
      ['a webhook', createWebhookSender],
    ] as const) {
      await using readers = new AsyncDisposableStack();
      const send = await createSender(readers, [failing]);
      const sendToHealthy = await createSender(readers, [healthy]);
      const { ours, floor } = await interleaveTrials(repeats, {
        ours: () => runTrial(send),
        floor: () => runTrial(sendToHealthy),
      });
      const row = {
        what: `the median delay behind 20,000 failing events, over ${transport}`,
        unit: 'ms',
        better: 'lower',
        ours: ours.p50Ms,
        floor: floor.p50Ms,
        floorIs: 'a subscriber without failing events',
      } as const;
      rows.push(withRatioGoal(row, { atMost: 3 }));
    }
    return rows;
  },
};

/** Accepts only the good events. */
async function startWebhook(resources: AsyncDisposableStack) {
  const arrivals = createArrivalTracker();
  const server = createServer(async (request, response) => {
    const { id, type } = (await json(request)) as { id: string; type: string };
    arrivals.record(id);
    response.writeHead(type === 'order.placed' ? 204 : 500).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  resources.defer(() => server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, arrivals };
}

async function leaveUnacknowledged(host: EnrolledHost): Promise<void> {
  for (let count = 0; count < FAILING_EVENTS; count += BATCH) {
    const events = Array.from({ length: BATCH }, (_, index) => ({
      id: `bad-${count + index}`,
      type: 'order.broken',
    }));
    await postAsHost(host, '/events', events);
  }
  let delivered = 0;
  const pull = async (): Promise<boolean> => {
    delivered += (await postAsHost(host, '/events/next', { limit: BATCH, wait_s: 1 })).items.length;
    return delivered === FAILING_EVENTS;
  };
  await waitFor('the failing events', pull, { limitMs: 600_000, everyMs: 1 });
}
