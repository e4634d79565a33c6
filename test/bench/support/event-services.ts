import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import type { Stack } from '@colonnade/embedded';
import { createExchangeTestClient, type EnrolledHost } from '@colonnade/test-support/exchange-client';
import { startTestNats } from '@colonnade/test-support/servers';
import { startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { AckPolicy, jetstream, jetstreamManager, RetentionPolicy } from '@nats-io/jetstream';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { createArrivalTracker } from './arrivals.ts';

/** Publishes an event from the service whose turn it is, and waits until its subscriber has it. */
export type SendEvent = (index: number) => Promise<void>;

export const NO_EVENT_RATE_LIMIT = { EVENTS_PER_MINUTE: '100000000' };
const ORDER_TYPE = {
  type: 'order.placed',
  schema: { type: 'object', required: ['total'], properties: { total: { type: 'integer' } } },
};

const buildOrderEvent = (id: string): object => ({ id, type: ORDER_TYPE.type, data: { total: 42 } });
const getPublishSubject = (service: string): string => `colonnade.publish.v1.${service}`;
const buildServiceNames = (count: number): string[] =>
  Array.from({ length: count }, (_, index) => `shop-${index}`);

/** Starts an installation with an exchange and the default durability. */
export function startEventStack(env: Readonly<Record<string, string>> = {}): Promise<TestStack> {
  return startTestStack({ exchangePort: 0, syncAlways: true, env });
}

/** Registers services whose events have a schema. Each subscribes to the events of the one before it. */
export async function registerServiceRing(stack: Stack, count: number): Promise<EnrolledHost[]> {
  const names = buildServiceNames(count);
  const hosts: EnrolledHost[] = [];
  for (const [index, name] of names.entries()) {
    const subscription = { events: [`${names.at(index - 1)}:*`] };
    hosts.push(await createExchangeTestClient(stack).register(name, { types: [ORDER_TYPE], subscription }));
  }
  return hosts;
}

/** Starts a NATS server that has a work queue for each service, with the same names and sync setting as ours. */
export async function startBareQueues(resources: AsyncDisposableStack, count: number): Promise<NatsUser[]> {
  const server = resources.use(await startTestNats({ configText: 'jetstream { sync_interval: always }' }));
  const login = () => connect({ servers: server.url, noAsyncTraces: true });
  const manager = await jetstreamManager(resources.adopt(await login(), (connection) => connection.close()));
  for (const id of buildServiceNames(count)) {
    const name = `INBOX_${id}`;
    await manager.streams.add({
      name,
      subjects: [getPublishSubject(id)],
      retention: RetentionPolicy.Workqueue,
    });
    await manager.consumers.add(name, { durable_name: id, ack_policy: AckPolicy.Explicit });
  }
  return buildServiceNames(count).map((id) => ({ id, login }));
}

type NatsUser = { id: string; login(): Promise<NatsConnection> };

/** Gives each service its own connection, on which it publishes, receives and acknowledges. */
export async function createNatsSender(
  resources: AsyncDisposableStack,
  services: readonly NatsUser[],
): Promise<SendEvent> {
  const arrivals = createArrivalTracker();
  const publishers: ((id: string) => Promise<unknown>)[] = [];
  for (const service of services) {
    const client = jetstream(
      resources.adopt(await service.login(), (connection) => connection.close()),
      { timeout: 30_000 },
    );
    const inbox = await client.consumers.get(`INBOX_${service.id}`, service.id);
    const messages = await inbox.consume({
      callback(message) {
        message.ack();
        arrivals.record(message.json<{ id: string }>().id);
      },
    });
    resources.defer(() => messages.stop());
    publishers.push((id) =>
      client.publish(getPublishSubject(service.id), JSON.stringify(buildOrderEvent(id))),
    );
  }
  return (index) => arrivals.roundTrip(async (id) => await publishers[index % publishers.length]?.(id));
}

/** Each service publishes one event per request, and keeps one poll open. */
export function createHttpSender(resources: AsyncDisposableStack, hosts: readonly EnrolledHost[]): SendEvent {
  const arrivals = createArrivalTracker();
  let isStopping = false;
  const receive = async (host: EnrolledHost) => {
    while (!isStopping) {
      const { items } = await postAsHost(host, '/events/next', { limit: 100, wait_s: 5 });
      for (const { event } of items) arrivals.record(event.id);
      if (items.length > 0)
        await postAsHost(host, '/events/ack', { receipts: items.map(({ receipt }) => receipt) });
    }
  };
  const receiving = Promise.all(hosts.map(receive));
  resources.defer(async () => {
    isStopping = true;
    await receiving;
  });
  return (index) =>
    arrivals.roundTrip((id) =>
      postAsHost(hosts[index % hosts.length] as EnrolledHost, '/events', buildOrderEvent(id)),
    );
}

type PollResponse = { items: { event: { id: string }; receipt: string }[] };

/**
 * Uses `node:http`, because `fetch` would take much of the CPU time that the client shares with the services.
 * @throws if the request is refused
 */
export async function postAsHost(
  { url, token }: EnrolledHost,
  route: string,
  body: object,
): Promise<PollResponse> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const clientRequest = request(url + route, { method: 'POST', headers }).end(JSON.stringify(body));
  const [response] = (await once(clientRequest, 'response')) as [IncomingMessage];
  const text = (await response.setEncoding('utf8').toArray()).join('');
  if (Number(response.statusCode) >= 300) throw new Error(`${route}: ${response.statusCode} ${text}`);
  return JSON.parse(text || '{}');
}
