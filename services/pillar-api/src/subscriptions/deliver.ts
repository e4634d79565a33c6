import type { Exchange, Inbox, StreamEnds } from '@colonnade/bus';
import { LIMITS } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { pause } from '@colonnade/service-kit';
import { type FeedParts, openFeed } from './feed.ts';
import { readSubscribers, SOURCES, type Source, type Subscriber } from './subscriber.ts';
import { checkWebhook, postEvent, webhookSecret } from './webhook.ts';

export type DeliveryParts = FeedParts & {
  store: Pick<EstateStore, 'listServices'>;
  exchange: Exchange;
  key: string;
  webhookOrigins: readonly string[] | undefined;
};

type Worker = { subscription: string; stop: AbortController; ended: Promise<void> };
type ReadEnds = (source: Source) => Promise<StreamEnds>;

const LOOK_EVERY_MS = 1000;
const POLL_MS = 100;

/**
 * Keeps one worker for each subscriber until the signal, so that none waits for another. Also deletes the inboxes of
 * ended subscriptions, and disconnects revoked hosts. Only one pillar-api runs it at a time.
 */
export async function deliverEvents(parts: DeliveryParts, signal: AbortSignal): Promise<void> {
  const { store, exchange, telemetry } = parts;
  const workers = new Map<string, Worker>();
  const readEnds = shareEnds(parts.bus);
  const look = async () => {
    // Inboxes first: one that is created meanwhile must not be taken for a leftover.
    const inboxes = await exchange.listInboxes();
    const subscribers = await readSubscribers(store);
    for (const [service, { subscription, stop }] of workers) {
      if (JSON.stringify(subscribers.get(service)) !== subscription) stop.abort();
    }
    for (const [service, subscriber] of subscribers) {
      if (workers.has(service)) continue;
      const stop = new AbortController();
      const ended = serveSubscriber(parts, subscriber, readEnds, stop).finally(() => workers.delete(service));
      workers.set(service, { subscription: JSON.stringify(subscriber), stop, ended });
    }
    for (const service of inboxes) if (!subscribers.has(service)) await exchange.inboxOf(service).delete();
  };
  const disconnectRevoked = () =>
    exchange.disconnect(
      async ({ service, enrolment }) => !(await store.getService(service))?.enrolmentIds.includes(enrolment),
    );
  while (!signal.aborted) {
    if (exchange.isConnected())
      await Promise.all([look().catch(telemetry.failed), disconnectRevoked().catch(telemetry.failed)]);
    await pause(LOOK_EVERY_MS, signal);
  }
  for (const { stop } of workers.values()) stop.abort();
  await Promise.all([...workers.values()].map(({ ended }) => ended));
}

/** However many subscribers there are, NATS is asked about each stream once in a polling period. */
function shareEnds(bus: DeliveryParts['bus']): ReadEnds {
  const known = new Map<Source, Promise<StreamEnds>>();
  return (source) => {
    const ends =
      known.get(source) ??
      bus.readStreamEnds(source).finally(() => setTimeout(() => known.delete(source), POLL_MS / 2));
    known.set(source, ends);
    return ends;
  };
}

/** Works for one subscriber until it is stopped or a step fails. The next worker goes on from the stored position. */
async function serveSubscriber(
  parts: DeliveryParts,
  subscriber: Subscriber,
  readEnds: ReadEnds,
  stop: AbortController,
): Promise<void> {
  const { service, id, wants } = subscriber;
  const { signal } = stop;
  const inbox = parts.exchange.inboxOf(service);
  const fail = (error: unknown) => {
    if (!signal.aborted) parts.telemetry.failed(error, service);
    stop.abort();
  };
  const opened = await inbox.prepare(id).then(inbox.readFill).catch(fail);
  if (!opened || signal.aborted) return;
  const fill = async () => {
    const feed = await openFeed(parts, subscriber, inbox, opened.incarnation);
    while (!signal.aborted) {
      let isBusy = false;
      for (const source of SOURCES) isBusy = (await feed(source, await readEnds(source))) || isBusy;
      if (!isBusy) await pause(POLL_MS, signal);
    }
  };
  const bury = async () => {
    while (!signal.aborted) {
      if ((await inbox.readFill()).incarnation !== opened.incarnation) throw new Error('the inbox was lost');
      const count = await inbox.deadLetterExhausted();
      if (count > 0) parts.telemetry.buried(service, count);
      await pause(LOOK_EVERY_MS, signal);
    }
  };
  const pushing = wants.webhook === undefined ? [] : [push(parts, subscriber, wants.webhook, inbox, signal)];
  await Promise.all([fill(), bury(), ...pushing].map((work) => work.catch(fail)));
}

/** An event that the webhook does not take stays unacknowledged, so the exchange delivers it again. */
async function push(
  { key, webhookOrigins, telemetry }: DeliveryParts,
  subscriber: Subscriber,
  url: string,
  inbox: Inbox,
  signal: AbortSignal,
): Promise<void> {
  checkWebhook(url, webhookOrigins);
  const secret = webhookSecret(key, subscriber);
  while (!signal.aborted) {
    const events = await inbox.take(LIMITS.webhookRequests, LOOK_EVERY_MS);
    const posts = events.map(async ({ receipt, attempt, payload }) => {
      const why = await postEvent(url, secret, payload, signal);
      if (why === undefined) await inbox.acknowledge([receipt]);
      else if (!signal.aborted) telemetry.webhookFailed(subscriber.service, attempt, why);
    });
    await Promise.all(posts);
  }
}
