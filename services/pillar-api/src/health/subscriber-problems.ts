import { type Inbox, isNotFound } from '@colonnade/bus';
import { checkFlowStates } from '@colonnade/bus/check-flows';
import { checkUnreachableReplicas } from '@colonnade/bus/check-streams';
import {
  buildMissingEvidenceFinding,
  buildUnresponsiveFinding,
  formatPercentFull,
  HEALTH_CHECKS,
  type HealthFinding,
  LIMITS,
  SERVICE_EVENTS_STREAM,
} from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { PillarApiConfig } from '../config.ts';
import { ADD_EXCHANGE_ADVICE, type ExchangeGateway } from '../subscriptions/exchange.ts';
import { readInboxProgress } from '../subscriptions/position.ts';
import { readSubscribers, type Subscriber } from '../subscriptions/subscriber.ts';
import { readWebhookState } from '../subscriptions/webhook-state.ts';
import type { ReaderPosition } from './backlogs.ts';
import { checkWebhookDelivery } from './check-webhook.ts';

export type SubscriberCheckDeps = {
  store: EstateStore;
  subscriptions: Pick<ExchangeGateway, 'ping' | 'getDeliveryDeps'>;
  config: Pick<PillarApiConfig, 'exchangeUrl' | 'inboxEvents' | 'webhookOrigins'>;
};

type SubscriberHealth = { findings: HealthFinding[]; positions: ReaderPosition[] };
type InboxUsage = Awaited<ReturnType<Inbox['readUsage']>>;

const NO_EXCHANGE = buildUnresponsiveFinding(
  'The exchange',
  'There are subscriptions, but no exchange',
  `Service events cannot be removed to free up space. To get an exchange, ${ADD_EXCHANGE_ADVICE}. Otherwise run "colonnade subscription delete SERVICE".`,
);
const UNREACHABLE_EXCHANGE = buildUnresponsiveFinding(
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
  { store, subscriptions, config }: SubscriberCheckDeps,
  missingSince: Map<string, number>,
): Promise<SubscriberHealth> {
  const subscribers = [...(await readSubscribers(store)).values()];
  const positions = subscribers.map((subscriber) => assumeStartPosition(subscriber, 'the exchange'));
  if (config.exchangeUrl === undefined)
    return { findings: subscribers.length > 0 ? [NO_EXCHANGE] : [], positions };
  const exchange = await subscriptions.ping().then(
    () => subscriptions.getDeliveryDeps()?.exchange,
    () => undefined,
  );
  if (exchange === undefined) return { findings: [UNREACHABLE_EXCHANGE], positions };
  const missing = new Set<string>();
  const inspections = subscribers.map(async (subscriber): Promise<SubscriberHealth> => {
    const positions = [assumeStartPosition(subscriber, `the inbox of ${subscriber.service}`)];
    try {
      const result = await examineInbox(subscriber, exchange.getInbox(subscriber.service), config);
      if (result !== undefined) return result;
    } catch (error) {
      if (!isNotFound(error)) return { positions, findings: [toUnreadableFinding(subscriber, error)] };
    }
    missing.add(subscriber.id);
    const sinceMs = missingSince.get(subscriber.id) ?? performance.now();
    missingSince.set(subscriber.id, sinceMs);
    return { positions, findings: checkMissingInbox(subscriber, performance.now() - sinceMs) };
  });
  const results = await Promise.all(inspections);
  for (const id of missingSince.keys()) if (!missing.has(id)) missingSince.delete(id);
  const replicaFindings = await exchange.listReplicaStatus().then(
    (streams) => checkUnreachableReplicas('exchange server', streams),
    (error: Error) => [
      buildMissingEvidenceFinding(
        "the exchange's streams",
        `${error.message}. Check the log of the exchange.`,
      ),
    ],
  );
  return {
    findings: [...results.flatMap(({ findings }) => findings), ...replicaFindings],
    positions: results.flatMap(({ positions }) => positions),
  };
}

/** Assumes that an unreachable inbox still needs every event since its subscription began. */
function assumeStartPosition({ start }: Subscriber, reader: string): ReaderPosition {
  return { reader, handledUntil: () => start[SERVICE_EVENTS_STREAM].seq };
}

function toUnreadableFinding({ service }: Subscriber, error: unknown): HealthFinding {
  const about = `The inbox of ${service}`;
  const detail = `Its subscriber may not be getting events. Check the log of the exchange. The error was: ${(error as Error).message}`;
  return buildUnresponsiveFinding(about, `${about} cannot be read`, detail);
}

/** An inbox is briefly missing while it is being created or replaced. */
function checkMissingInbox({ service }: Subscriber, missingMs: number): HealthFinding[] {
  if (missingMs < HEALTH_CHECKS.service.limits.inboxMissingMs) return [];
  const about = `The inbox of ${service}`;
  const detail =
    'Its subscriber gets no events. Check the log of pillar-api to see why it does not create the inbox.';
  return [buildUnresponsiveFinding(about, `${about} is missing`, detail)];
}

/** Returns undefined if the inbox belongs to an earlier subscription. */
async function examineInbox(
  subscriber: Subscriber,
  inbox: Inbox,
  { inboxEvents, webhookOrigins }: SubscriberCheckDeps['config'],
): Promise<SubscriberHealth | undefined> {
  const { service, id, wants } = subscriber;
  const usage = await inbox.readUsage();
  if (usage.subscription !== id) return undefined;
  const oldestAtMs = usage.events === 0 ? undefined : await inbox.readOldestAtMs();
  const webhookFindings =
    wants.webhook === undefined
      ? []
      : checkWebhookDelivery(
          service,
          await readWebhookState(inbox, wants.webhook),
          oldestAtMs,
          webhookOrigins,
        );
  const backlogFindings = checkFlowStates([
    { name: 'inbox', about: service, waiting_ms: Date.now() - (oldestAtMs ?? Date.now()) },
  ]);
  const { position } = await readInboxProgress(inbox, subscriber, usage.incarnation);
  const readerPosition = {
    subscriber,
    reader: `the inbox of ${service}`,
    handledUntil: () => position[SERVICE_EVENTS_STREAM].seq,
  };
  return {
    findings: [
      checkInboxUsage(service, usage, inboxEvents),
      ...checkDeadLetters(service, usage),
      ...webhookFindings,
      ...backlogFindings,
    ],
    positions: wants.events.some((pattern) => pattern.includes(':')) ? [readerPosition] : [],
  };
}

function checkInboxUsage(
  about: string,
  { events, dead, bytes }: InboxUsage,
  inboxEvents: number,
): HealthFinding {
  const used = Math.min(1, Math.max((events + dead) / inboxEvents, bytes / LIMITS.inboxBytes));
  const problem = {
    urgency: used === 1 ? 'now' : 'soon',
    title: `The inbox of ${about} is ${used === 1 ? 'full' : formatPercentFull(used)}`,
    detail: `While it is full, new events wait for room, and are lost if they expire first. "colonnade subscription get ${about}" shows what fills it.`,
  } as const;
  return {
    check: 'inbox',
    about,
    used,
    problem: used >= HEALTH_CHECKS.inbox.limits.usedShare ? problem : undefined,
  };
}

function checkDeadLetters(about: string, { dead }: InboxUsage): HealthFinding[] {
  if (dead === 0) return [];
  const title = `The subscriber ${about} has dead letters`;
  const detail = `"colonnade events dead --subscriber ${about}" lists them. Replay or discard them.`;
  return [{ check: 'dead_letters', about, problem: { urgency: 'soon', title, detail } }];
}
