import type { Exchange, StreamEnds } from '@colonnade/bus';
import type { EstateStore } from '@colonnade/estate-store';
import type { NextRound, RunningJob } from '@colonnade/service-kit/jobs';
import { type FeedParts, openFeed } from './feed.ts';
import { openPush, type PushParts } from './push.ts';
import { readSubscribers, SOURCES, type Source, type Subscriber } from './subscriber.ts';

export type DeliveryParts = FeedParts &
  PushParts & {
    store: Pick<EstateStore, 'listServices'>;
    exchange: Exchange;
  };

type ReadEnds = (source: Source) => Promise<StreamEnds>;

/** How long subscribers share one lookup of a stream's first and last sequence numbers. */
const SHARE_ENDS_MS = 50;

/** Disposing stops the job of every subscriber. */
export type Workers = AsyncDisposable & {
  /** Starts, restarts and stops jobs to match the subscriptions, and deletes the inboxes of ended subscriptions. */
  match(): Promise<void>;
};

/** Keeps one job for each subscriber, so that none waits for another. */
export function createWorkers(
  { store, exchange, bus }: DeliveryParts,
  start: (subscriber: Subscriber, readEnds: ReadEnds) => RunningJob,
): Workers {
  const workers = new Map<string, { subscription: string; job: RunningJob; hasEnded: boolean }>();
  const readEnds = shareEnds(bus);
  let isDisposed = false;
  return {
    async match() {
      // List inboxes first, so that one created in between is not mistaken for a leftover.
      const inboxes = await exchange.listInboxes();
      const subscribers = await readSubscribers(store);
      if (isDisposed) return;
      for (const [service, worker] of workers) {
        if (worker.hasEnded) workers.delete(service);
        if (JSON.stringify(subscribers.get(service)) === worker.subscription) continue;
        // A slow stop must not delay the other subscribers. A later round starts the successor.
        void worker.job.stop().then(() => {
          worker.hasEnded = true;
        });
      }
      for (const [service, subscriber] of subscribers) {
        if (workers.has(service)) continue;
        const job = start(subscriber, readEnds);
        workers.set(service, { subscription: JSON.stringify(subscriber), job, hasEnded: false });
      }
      for (const service of inboxes) if (!subscribers.has(service)) await exchange.inboxOf(service).delete();
    },
    async [Symbol.asyncDispose]() {
      isDisposed = true;
      await Promise.all([...workers.values()].map(({ job }) => job.stop()));
    },
  };
}

/** Closes the connections of hosts whose enrolment was revoked. */
export async function disconnectRevoked({ exchange, store }: DeliveryParts): Promise<void> {
  await exchange.disconnect(
    async ({ service, enrolment }) => !(await store.getService(service))?.enrolmentIds.includes(enrolment),
  );
}

function shareEnds(bus: DeliveryParts['bus']): ReadEnds {
  const known = new Map<Source, Promise<StreamEnds>>();
  return (source) => {
    const ends =
      known.get(source) ??
      bus.readStreamEnds(source).finally(() => setTimeout(() => known.delete(source), SHARE_ENDS_MS));
    known.set(source, ends);
    return ends;
  };
}

/** The steps of one subscriber's jobs. After a failure, reopen it to resume from the stored position. */
export type Delivery = {
  /** Copies one page of each stream into the inbox. */
  fillInbox(): Promise<NextRound>;
  /**
   * Turns events that have used up their attempts into dead letters.
   * @throws Error if the inbox was replaced
   */
  moveDeadLetters(): Promise<void>;
  /** Waits for events and posts them. The exchange redelivers any event that the webhook does not accept. */
  postToWebhook(signal: AbortSignal): Promise<NextRound>;
};

/**
 * Prepares a subscriber's inbox.
 * @throws any error from the exchange
 */
export async function openDelivery(
  parts: DeliveryParts,
  subscriber: Subscriber,
  readEnds: ReadEnds,
): Promise<Delivery> {
  const { telemetry } = parts;
  const { service, id, wants } = subscriber;
  const inbox = parts.exchange.inboxOf(service);
  await inbox.prepare(id);
  const { incarnation } = await inbox.readFill();
  const push =
    wants.webhook === undefined ? undefined : await openPush(parts, subscriber, wants.webhook, inbox);
  const feed = await openFeed(parts, subscriber, inbox, incarnation);
  return {
    async fillInbox() {
      let isBusy = false;
      for (const source of SOURCES) isBusy = (await feed(source, await readEnds(source))) || isBusy;
      return isBusy ? 'more' : undefined;
    },
    async moveDeadLetters() {
      if ((await inbox.readFill()).incarnation !== incarnation) throw new Error('the inbox was lost');
      const count = await inbox.deadLetterExhausted();
      if (count > 0) telemetry.deadLettered(service, count);
    },
    postToWebhook: async (signal) => await push?.(signal),
  };
}
