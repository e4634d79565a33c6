import type { Inbox } from '@colonnade/bus';
import { LIMITS, SERVICE_EVENTS_STREAM } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { PillarApiConfig } from '../config.ts';
import type { Subscriptions } from '../subscriptions/exchange.ts';
import { type Position, readSubscribers, type Subscriber } from '../subscriptions/subscriber.ts';
import { describeFill, FILLING, type Finding } from './finding.ts';
import { judgeCopies } from './judge-streams.ts';
import type { Reached } from './unhandled.ts';

export type SubscriberParts = {
  store: EstateStore;
  subscriptions: Pick<Subscriptions, 'ping' | 'deliveryParts'>;
  config: Pick<PillarApiConfig, 'exchangeUrl' | 'inboxEvents'>;
};

type Seen = { findings: Finding[]; reached: Reached[] };
type Fill = Awaited<ReturnType<Inbox['readFill']>>;

/** Looks at every inbox, and changes none. @throws ColonnadeError if the exchange cannot be asked */
export async function examineSubscribers({ store, subscriptions, config }: SubscriberParts): Promise<Seen> {
  if (config.exchangeUrl !== undefined) await subscriptions.ping();
  const exchange = subscriptions.deliveryParts()?.exchange;
  if (exchange === undefined) return { findings: [], reached: [] };
  const looks = Array.from((await readSubscribers(store)).values(), (subscriber) =>
    // An inbox that is just being made or deleted cannot be read.
    examineInbox(subscriber, exchange.inboxOf(subscriber.service), config.inboxEvents).catch(() => undefined),
  );
  const seen = (await Promise.all(looks)).filter((one) => one !== undefined);
  const copies = judgeCopies('exchange server', await exchange.listCopies().catch(() => []));
  return {
    findings: [...seen.flatMap(({ findings }) => findings), ...copies],
    reached: seen.flatMap(({ reached }) => reached),
  };
}

async function examineInbox(subscriber: Subscriber, inbox: Inbox, inboxEvents: number): Promise<Seen> {
  const { service, id, wants, start } = subscriber;
  const [fill, kept] = await Promise.all([inbox.readFill(), inbox.readPosition()]);
  if (fill.subscription !== id) return { findings: [], reached: [] };
  const position: Position = { ...start, ...JSON.parse(kept ?? '{}').position };
  const reached = { reader: `the inbox of ${service}`, seq: position[SERVICE_EVENTS_STREAM].seq };
  return {
    findings: [judgeInbox(service, fill, inboxEvents), ...judgeDeadLetters(service, fill)],
    reached: wants.events.some((pattern) => pattern.includes(':')) ? [reached] : [],
  };
}

function judgeInbox(about: string, { events, dead, bytes }: Fill, inboxEvents: number): Finding {
  const used = Math.min(1, Math.max((events + dead) / inboxEvents, bytes / LIMITS.inboxBytes));
  const problem = {
    urgency: used === 1 ? 'now' : 'soon',
    title: `The inbox of ${about} is ${used === 1 ? 'full' : describeFill(used)}`,
    detail: `When it is full, further events wait until they expire. "colonnade subscription get ${about}" shows what fills it.`,
  } as const;
  return { check: 'inbox', about, used, problem: used >= FILLING ? problem : undefined };
}

function judgeDeadLetters(about: string, { dead }: Fill): Finding[] {
  if (dead === 0) return [];
  const title = `The subscriber ${about} has dead letters`;
  const detail = `"colonnade events dead --subscriber ${about}" lists them. Replay or discard them.`;
  return [{ check: 'dead_letters', about, problem: { urgency: 'soon', title, detail } }];
}
