import { type Inbox, isNotFound } from '@colonnade/bus';
import { SERVICE_EVENTS_STREAM } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import {
  buildMissingEvidenceFinding,
  buildUnresponsiveFinding,
  checkDeadLetters,
  checkFlowStates,
  checkInboxUsage,
  checkMissingInbox,
  checkUnreachableReplicas,
  checkWebhookDelivery,
  type HealthFinding,
  type InboxIdentity,
  type ReaderPosition,
  type WebhookStatus,
} from '@colonnade/health';
import type { PillarApiConfig } from '../config.ts';
import { ADD_EXCHANGE_ADVICE, type ExchangeGateway } from '../subscriptions/exchange.ts';
import { findCommonestFailingType } from '../subscriptions/failed-events.ts';
import { readInboxProgress } from '../subscriptions/position.ts';
import { readSubscribers, type Subscriber } from '../subscriptions/subscriber.ts';
import { isAllowedOrigin } from '../subscriptions/webhook.ts';
import { isWebhookPaused, readWebhookState, type WebhookState } from '../subscriptions/webhook-state.ts';

export type SubscriberCheckDeps = {
  store: EstateStore;
  subscriptions: Pick<ExchangeGateway, 'ping' | 'getDeliveryDeps'>;
  config: Pick<PillarApiConfig, 'exchangeUrl' | 'inboxEvents' | 'webhookOrigins'>;
};

type SubscriberHealth = { findings: HealthFinding[]; positions: ReaderPosition[]; inboxes?: InboxIdentity[] };
type InboxHealth = Omit<SubscriberHealth, 'inboxes'> & Pick<InboxIdentity, 'incarnation'>;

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
  const inspections = subscribers.map(async (subscriber): Promise<InboxHealth> => {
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
    return { positions, findings: checkMissingInbox(subscriber.service, performance.now() - sinceMs) };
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
    inboxes: subscribers.map(({ service, id }, index) => ({
      service,
      subscription: id,
      incarnation: results[index]?.incarnation,
    })),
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

/** Returns undefined if the inbox belongs to an earlier subscription. */
async function examineInbox(
  subscriber: Subscriber,
  inbox: Inbox,
  { inboxEvents, webhookOrigins }: SubscriberCheckDeps['config'],
): Promise<InboxHealth | undefined> {
  const { service, id, wants } = subscriber;
  const usage = await inbox.readUsage();
  if (usage.subscription !== id) return undefined;
  const oldestAtMs = usage.events === 0 ? undefined : await inbox.readOldestAtMs();
  const webhookFindings =
    wants.webhook === undefined
      ? []
      : checkWebhookDelivery(
          service,
          toWebhookStatus(await readWebhookState(inbox, wants.webhook), webhookOrigins),
          oldestAtMs,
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
      await checkInboxUsage(service, usage, inboxEvents, () => findCommonestFailingType(inbox, usage)),
      ...checkDeadLetters(service, usage),
      ...webhookFindings,
      ...backlogFindings,
    ],
    positions: wants.events.some((pattern) => pattern.includes(':')) ? [readerPosition] : [],
    incarnation: usage.incarnation,
  };
}

export function toWebhookStatus(state: WebhookState, origins: readonly string[] | undefined): WebhookStatus {
  return { ...state, isAllowed: isAllowedOrigin(state.url, origins), isPaused: isWebhookPaused(state) };
}
