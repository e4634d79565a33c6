import {
  type Bus,
  type ConnectedExchange,
  connectExchange,
  deriveExchangeSecret,
  type ExchangeClientIdentity,
  type Inbox,
  type StreamBounds,
} from '@colonnade/bus';
import {
  ColonnadeError,
  HOST_KEY_PATTERN,
  type Subscription,
  startCall,
  toColonnadeError,
  zServiceName,
} from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { Logger, ReadinessTracker } from '@colonnade/service-kit';
import type { FitnessMonitor } from '@colonnade/service-kit/fitness';
import type { RateLimiter } from '@colonnade/service-kit/rate-limiter';
import { pause } from '@colonnade/service-kit/scheduling';
import type { SignInSetup } from '../auth/sign-in-setup.ts';
import { getHostRateKey, recordAcceptedKey } from '../http/host-rate-keys.ts';
import type { InstallationMonitor } from '../installation/monitor.ts';
import type { KmsClient } from '../kms/kms.ts';
import { createNatsIntakeQueue } from '../service-events/intake.ts';
import { createNatsIntakeHandlers, type NatsIntakeDeps } from '../service-events/over-nats.ts';
import type { Telemetry } from '../telemetry.ts';
import type { DeliveryDeps } from './deliver.ts';
import { planSubscription, type SubscriptionPlan, type SubscriptionPlanOptions } from './plan.ts';
import { readInboxReaders } from './readers.ts';
import { createPreparedInboxRunner } from './ready-inboxes.ts';
import type { ExchangeConfig } from './settings.ts';
import type { SourceStream, Subscriber } from './subscriber.ts';
import { assertWebhookAllowed } from './webhook.ts';
import { deriveWebhookSecret } from './webhook-secret.ts';

type ExchangeDeps = NatsIntakeDeps & {
  store: EstateStore;
  bus: Bus;
  kms: KmsClient;
  installation: InstallationMonitor;
  rates: RateLimiter;
  telemetry: Telemetry;
  health: ReadinessTracker;
  fitness: FitnessMonitor;
  logger: Logger;
  signInSetup: SignInSetup;
};

/**
 * The routes' interface to the exchange. Methods that need an exchange throw ColonnadeError `conflict` if the
 * installation has none.
 */
export type ExchangeGateway = ReturnType<typeof createExchangeGateway>;

const LOGIN_BUDGET_MS = 4000;
const FINAL_WRITES_TIMEOUT_MS = 2000;
export const ADD_EXCHANGE_ADVICE =
  'set "exchange: true" in colonnade.yaml, or set EXCHANGE_URL and EXCHANGE_KEY_FILE for pillar-api';

/**
 * A background job connects to the exchange, so the rest of pillar-api works while it is down.
 * @throws ColonnadeError `misconfigured`
 */
export function createExchangeGateway(config: ExchangeConfig, deps: ExchangeDeps) {
  const access = readAccess(config);
  const connection: ExchangeConnection = {};
  const useInbox = createPreparedInboxRunner();
  const intake = createNatsIntakeQueue(createNatsIntakeHandlers(deps, config.requestBudgetMs));
  const requireAccess = () => {
    if (access !== undefined) return access;
    throw new ColonnadeError('conflict', `subscriptions need an exchange: ${ADD_EXCHANGE_ADVICE}`);
  };
  // The check sends nothing, so that a hung exchange cannot delay pillar-api's probes.
  if (access) deps.health.addCheck('exchange', () => void requireConnected(connection), { isOptional: true });
  return {
    /** Connects to the exchange, if there is one. From then on this process answers logins and publications. */
    async connect(): Promise<void> {
      if (access === undefined || connection.exchange !== undefined) return;
      connection.connecting = connectExchange({
        ...access,
        caFile: config.exchangeCaFile,
        hostName: config.hostName,
        logger: deps.logger,
        replicas: config.exchangeReplicas,
        attemptsS: config.deliveryAttemptsS,
        getOwner: deps.installation.requireStoreMark,
        authenticate: (...login) => authenticateClient(deps, ...login),
        onPublication: config.apiRole === 'api' ? undefined : intake.enqueue,
        fitness: deps.fitness,
        onGivenUp: (service, how) =>
          how === 'rejected'
            ? deps.telemetry.delivery.deadLettered(service, 1)
            : deps.telemetry.delivery.terminated(service),
      });
      connection.exchange = await connection.connecting;
    },
    heartbeat(): void {
      if (connection.exchange?.isConnected())
        connection.exchange.heartbeat({ hasBus: deps.bus.isConnected() });
    },
    /** Wakes the delivery of events in every process. */
    announceStored: (source: SourceStream): void => connection.exchange?.announceStored(source),
    /** Returns the dependencies of event delivery, or undefined before the first connection. */
    getDeliveryDeps(): DeliveryDeps | undefined {
      const { exchange } = connection;
      if (access === undefined || exchange === undefined) return undefined;
      const { store, bus, telemetry } = deps;
      const { inboxEvents, webhookOrigins, isRehearsal } = config;
      return {
        store,
        bus,
        exchange,
        key: access.key,
        inboxEvents,
        webhookOrigins,
        isRehearsal,
        teams: deps.signInSetup.signInSettings?.teams ?? {},
        telemetry: telemetry.delivery,
      };
    },
    /**
     * Reads each subscriber's position in the service event stream.
     * @throws ColonnadeError `unavailable`
     */
    readInboxReaders: (bounds: StreamBounds) =>
      readInboxReaders(
        deps.store,
        connection.exchange?.isConnected() ? connection.exchange : undefined,
        bounds,
      ),
    /** @throws ColonnadeError `bus_unavailable` */
    ping: () => withExchange(connection, (exchange) => exchange.ping()),
    /**
     * Validates a subscription and serializes it for the store.
     * @throws ColonnadeError `conflict`, `unprocessable`, `bus_unavailable`
     */
    async plan(subscription: Subscription, options: SubscriptionPlanOptions = {}): Promise<SubscriptionPlan> {
      requireAccess();
      if (subscription.webhook !== undefined)
        assertWebhookAllowed(subscription.webhook, config.webhookOrigins);
      return await planSubscription(deps.bus, subscription, options);
    },
    /**
     * Runs `work` on a subscriber's inbox, creating the inbox if necessary.
     * @throws ColonnadeError `bus_unavailable`
     */
    async withInbox<T>(subscriber: Subscriber, work: (inbox: Inbox) => Promise<T>): Promise<T> {
      requireAccess();
      return await withExchange(connection, (exchange) => useInbox(exchange, subscriber, work));
    },
    /**
     * Turns the events that still wait for these receipts into dead letters.
     * @throws ColonnadeError `bus_unavailable`
     */
    async reject(
      subscriber: Subscriber,
      receipts: readonly string[],
      detail: string | undefined,
    ): Promise<void> {
      requireAccess();
      const rejectAll = (inbox: Inbox) =>
        Promise.all(receipts.map((receipt) => inbox.reject(receipt, { reason: 'rejected', detail })));
      const results = await withExchange(connection, (exchange) => useInbox(exchange, subscriber, rejectAll));
      const count = results.filter(Boolean).length;
      if (count > 0) deps.telemetry.delivery.deadLettered(subscriber.service, count);
    },
    /** Makes disposal wait briefly for the delivery of events to end, so that it can store its positions. */
    closeAfter(delivering: Promise<void>): Promise<void> {
      connection.delivered = Promise.allSettled([delivering]);
      return delivering;
    },
    getWebhookSecret: (subscriber: Subscriber) =>
      `whsec_${deriveWebhookSecret(requireAccess().key, subscriber).toString('base64')}`,
    async [Symbol.asyncDispose]() {
      await using exchange = await connection.connecting?.catch(() => undefined);
      const delivered = Promise.race([
        connection.delivered,
        pause(FINAL_WRITES_TIMEOUT_MS, undefined, { ref: false }),
      ]);
      await exchange?.drainPublications();
      await intake[Symbol.asyncDispose]();
      if (exchange?.isConnected()) await delivered;
    },
  };
}

type ExchangeAccess = { servers: string; key: string };
type ExchangeConnection = {
  connecting?: Promise<ConnectedExchange>;
  exchange?: ConnectedExchange;
  delivered?: Promise<unknown>;
};

function requireConnected({ exchange }: ExchangeConnection): ConnectedExchange {
  if (exchange?.isConnected()) return exchange;
  throw new Error('pillar-api is not connected to it');
}

async function withExchange<T>(
  connection: ExchangeConnection,
  work: (exchange: ConnectedExchange) => Promise<T>,
): Promise<T> {
  try {
    // Connection errors go only to the log, so that callers don't learn the addresses.
    await connection.connecting?.catch(() => undefined);
    return await work(requireConnected(connection));
  } catch (cause) {
    if (cause instanceof ColonnadeError) throw cause;
    throw new ColonnadeError('bus_unavailable', 'the exchange does not answer', {
      cause,
      reason: 'exchange_down',
    });
  }
}

function readAccess({ exchangeUrl: servers, exchangeKey }: ExchangeConfig): ExchangeAccess | undefined {
  if (servers === undefined && exchangeKey === undefined) return undefined;
  if (servers === undefined || exchangeKey === undefined)
    throw new ColonnadeError('misconfigured', 'set both EXCHANGE_URL and EXCHANGE_KEY_FILE, or neither');
  const key = exchangeKey.reveal();
  deriveExchangeSecret(key, 'a short key must stop the start');
  return { servers, key };
}

/** Checks the store first, so that a login from an unknown client puts no load on crypto-kms. */
async function authenticateClient(
  { store, kms, rates, telemetry }: ExchangeDeps,
  service: string,
  key: string,
  address: string,
): Promise<ExchangeClientIdentity | undefined> {
  const [, enrolment] = HOST_KEY_PATTERN.exec(key) ?? [];
  if (enrolment === undefined || !zServiceName.safeParse(service).success) return undefined;
  try {
    if (!(await store.getService(service))?.enrolmentIds.includes(enrolment)) return undefined;
    if (!rates.take(getHostRateKey(rates, key, address)).allowed)
      throw new ColonnadeError('rate_limited', 'too many logins: see REQUESTS_PER_MINUTE');
    const { workload } = await kms.useHostKey(key, startCall(LOGIN_BUDGET_MS));
    recordAcceptedKey(rates, key);
    return workload.kind === 'service' && workload.service === service ? { service, enrolment } : undefined;
  } catch (error) {
    telemetry.delivery.loginRefused(service, toColonnadeError(error).message);
    return undefined;
  }
}
