import { type Inbox, isNotFound } from '@colonnade/bus';
import { judgeStates } from '@colonnade/bus/judge-flows';
import { judgeCopies } from '@colonnade/bus/judge-streams';
import {
  describeFill,
  type Finding,
  HEALTH_CHECKS,
  LIMITS,
  SERVICE_EVENTS_STREAM,
  unanswering,
  unknownState,
} from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { PillarApiConfig } from '../config.ts';
import { ADD_EXCHANGE, type Subscriptions } from '../subscriptions/exchange.ts';
import { readProgress } from '../subscriptions/position.ts';
import { readSubscribers, type Subscriber } from '../subscriptions/subscriber.ts';
import { readWebhookState } from '../subscriptions/webhook-state.ts';
import type { Reached } from './backlogs.ts';
import { judgeWebhook } from './judge-webhook.ts';

export type SubscriberParts = {
  store: EstateStore;
  subscriptions: Pick<Subscriptions, 'ping' | 'deliveryParts'>;
  config: Pick<PillarApiConfig, 'exchangeUrl' | 'inboxEvents' | 'webhookOrigins'>;
};

type Seen = { findings: Finding[]; reached: Reached[] };
type Fill = Awaited<ReturnType<Inbox['readFill']>>;

const NO_EXCHANGE = unanswering(
  'The exchange',
  'There are subscriptions, but no exchange',
  `Service events cannot be removed to free up space. To get an exchange, ${ADD_EXCHANGE}. Otherwise run "colonnade subscription delete SERVICE".`,
);
const SILENT_EXCHANGE = unanswering(
  'The exchange',
  'The exchange is unreachable',
  'Subscribers get no events. Start or restart its nats-server, or check the log of pillar-api.',
  ['exchange'],
);

/**
 * Inspects every inbox without changing any.
 * @param missingSince when each subscription's inbox was first found missing. This function keeps it up to date
 * @throws ColonnadeError `unavailable` if the store is
 */
export async function examineSubscribers(
  { store, subscriptions, config }: SubscriberParts,
  missingSince: Map<string, number>,
): Promise<Seen> {
  const subscribers = [...(await readSubscribers(store)).values()];
  const reached = subscribers.map((one) => unasked(one, 'the exchange'));
  if (config.exchangeUrl === undefined)
    return { findings: subscribers.length > 0 ? [NO_EXCHANGE] : [], reached };
  const exchange = await subscriptions.ping().then(
    () => subscriptions.deliveryParts()?.exchange,
    () => undefined,
  );
  if (exchange === undefined) return { findings: [SILENT_EXCHANGE], reached };
  const missing = new Set<string>();
  const looks = subscribers.map(async (one): Promise<Seen> => {
    const reached = [unasked(one, `the inbox of ${one.service}`)];
    try {
      const found = await examineInbox(one, exchange.inboxOf(one.service), config);
      if (found !== undefined) return found;
    } catch (thrown) {
      if (!isNotFound(thrown)) return { reached, findings: [unreadable(one, thrown)] };
    }
    missing.add(one.id);
    const sinceMs = missingSince.get(one.id) ?? performance.now();
    missingSince.set(one.id, sinceMs);
    return { reached, findings: judgeMissing(one, performance.now() - sinceMs) };
  });
  const seen = await Promise.all(looks);
  for (const id of missingSince.keys()) if (!missing.has(id)) missingSince.delete(id);
  const copies = await exchange.listCopies().then(
    (streams) => judgeCopies('exchange server', streams),
    (thrown: Error) => [
      unknownState("the exchange's streams", `${thrown.message}. Check the log of the exchange.`),
    ],
  );
  return {
    findings: [...seen.flatMap(({ findings }) => findings), ...copies],
    reached: seen.flatMap(({ reached }) => reached),
  };
}

/** Assumes that an unreachable inbox still needs every event since its subscription began. */
function unasked({ start }: Subscriber, reader: string): Reached {
  return { reader, handledUntil: () => start[SERVICE_EVENTS_STREAM].seq };
}

function unreadable({ service }: Subscriber, thrown: unknown): Finding {
  const about = `The inbox of ${service}`;
  const detail = `Its subscriber may not be getting events. Check the log of the exchange. The error was: ${(thrown as Error).message}`;
  return unanswering(about, `${about} cannot be read`, detail);
}

/** An inbox is briefly missing while it is being created or replaced. */
function judgeMissing({ service }: Subscriber, forMs: number): Finding[] {
  if (forMs < HEALTH_CHECKS.service.limits.inboxMissingMs) return [];
  const about = `The inbox of ${service}`;
  const detail =
    'Its subscriber gets no events. Check the log of pillar-api to see why it does not create the inbox.';
  return [unanswering(about, `${about} is missing`, detail)];
}

/** Returns undefined if the inbox belongs to an earlier subscription. */
async function examineInbox(
  subscriber: Subscriber,
  inbox: Inbox,
  { inboxEvents, webhookOrigins }: SubscriberParts['config'],
): Promise<Seen | undefined> {
  const { service, id, wants } = subscriber;
  const fill = await inbox.readFill();
  if (fill.subscription !== id) return undefined;
  const oldestAtMs = fill.events === 0 ? undefined : await inbox.readOldestAtMs();
  const webhook =
    wants.webhook === undefined
      ? []
      : judgeWebhook(service, await readWebhookState(inbox, wants.webhook), oldestAtMs, webhookOrigins);
  const waiting = judgeStates([
    { name: 'inbox', about: service, waiting_ms: Date.now() - (oldestAtMs ?? Date.now()) },
  ]);
  const { position } = await readProgress(inbox, subscriber, fill.incarnation);
  const reached = {
    subscriber,
    reader: `the inbox of ${service}`,
    handledUntil: () => position[SERVICE_EVENTS_STREAM].seq,
  };
  return {
    findings: [
      judgeInbox(service, fill, inboxEvents),
      ...judgeDeadLetters(service, fill),
      ...webhook,
      ...waiting,
    ],
    reached: wants.events.some((pattern) => pattern.includes(':')) ? [reached] : [],
  };
}

function judgeInbox(about: string, { events, dead, bytes }: Fill, inboxEvents: number): Finding {
  const used = Math.min(1, Math.max((events + dead) / inboxEvents, bytes / LIMITS.inboxBytes));
  const problem = {
    urgency: used === 1 ? 'now' : 'soon',
    title: `The inbox of ${about} is ${used === 1 ? 'full' : describeFill(used)}`,
    detail: `While it is full, new events wait for room, and are lost if they expire first. "colonnade subscription get ${about}" shows what fills it.`,
  } as const;
  return {
    check: 'inbox',
    about,
    used,
    problem: used >= HEALTH_CHECKS.inbox.limits.usedShare ? problem : undefined,
  };
}

function judgeDeadLetters(about: string, { dead }: Fill): Finding[] {
  if (dead === 0) return [];
  const title = `The subscriber ${about} has dead letters`;
  const detail = `"colonnade events dead --subscriber ${about}" lists them. Replay or discard them.`;
  return [{ check: 'dead_letters', about, problem: { urgency: 'soon', title, detail } }];
}
