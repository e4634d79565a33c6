import type { Bus } from '@colonnade/bus';
import { type CallContext, withNewDeadline } from '@colonnade/contracts';
import type { ExtendedDateGuard } from '@colonnade/service-kit/date-guard';
import type { RateLimiter } from '@colonnade/service-kit/rate-limiter';
import type { OidcVerifier } from '../auth/oidc.ts';
import type { SignInSetup } from '../auth/sign-in-setup.ts';
import type { PillarApiConfig } from '../config.ts';
import type { ReferenceCache } from '../effects/reference-cache.ts';
import type { Estate } from '../estate/estate.ts';
import type { ChangeStreams } from '../estate/live-feed/change-streams.ts';
import type { HistoryRetention } from '../estate/retention.ts';
import type { GeneratedValueScheduler } from '../generated-values/generator.ts';
import type { HealthExaminer } from '../health/examine.ts';
import type { IdempotentRequestRunner } from '../http/idempotency.ts';
import type { ServicePillarReader } from '../identity/service-pillars.ts';
import type { InstallationMonitor } from '../installation/monitor.ts';
import type { KmsClient } from '../kms/kms.ts';
import type { StateReliabilityMonitor } from '../minions/states/reliability.ts';
import type { SchemaEngine } from '../schemas/schema-engine.ts';
import type { RewrapWorker } from '../secrets/rewrap/worker.ts';
import type { EventLoopPacer } from '../service-events/pace.ts';
import type { StreamCapacityManager } from '../service-events/stream-capacity.ts';
import type { ExchangeGateway } from '../subscriptions/exchange.ts';
import type { TaskIdentityIssuer } from '../tasks/task-identities.ts';
import type { Telemetry } from '../telemetry.ts';

/** The dependencies of the routes. Each group of routes takes the ones it needs. */
export type RouteDeps = SignInSetup & {
  estate: Estate;
  kms: KmsClient;
  installation: InstallationMonitor;
  dateGuard: ExtendedDateGuard;
  bus: Pick<
    Bus,
    | 'request'
    | 'publishDurable'
    | 'isConnected'
    | 'sharedFiles'
    | 'readStream'
    | 'readStreamBounds'
    | 'listServices'
    | 'collectVitals'
  >;
  /** The rate limit on the events that each service publishes. */
  eventRates: RateLimiter;
  /** The rate limit on all other requests. */
  rates: RateLimiter;
  subscriptions: ExchangeGateway;
  streamCapacity: StreamCapacityManager;
  pace: EventLoopPacer;
  onEventStored(): void;
  telemetry: Pick<
    Telemetry,
    'serviceEvent' | 'eventPublished' | 'inventoryFailed' | 'jobFailed' | 'signInFailed'
  >;
  idempotency: IdempotentRequestRunner;
  retention: HistoryRetention;
  rewrap: RewrapWorker;
  generator: GeneratedValueScheduler;
  /** Undefined if no issuer is configured. */
  oidc: OidcVerifier | undefined;
  changes: ChangeStreams;
  servicePillars: ServicePillarReader;
  config: Pick<
    PillarApiConfig,
    | 'masterSilenceS'
    | 'requestsPerMinute'
    | 'requestsBurst'
    | 'denialsPerMinute'
    | 'eventsPerMinute'
    | 'exchangeUrl'
    | 'inboxEvents'
    | 'requestBudgetMs'
    | 'redisUsersDir'
    | 'bridgePublicKey'
    | 'store'
    | 'oidcMaxTokenAgeS'
    | 'mongodbImportMaxMib'
  >;
  schemas: SchemaEngine;
  eventSchemas: SchemaEngine;
  examine: HealthExaminer;
  evidence: StateReliabilityMonitor;
  references: ReferenceCache;
  identities: TaskIdentityIssuer;
};

/** An import or plan outlasts a request's time budget, so each of its calls to another service gets a fresh budget. */
export function buildBulkDeps(deps: RouteDeps, call: CallContext) {
  const { requestBudgetMs, store, mongodbImportMaxMib } = deps.config;
  const maxMib = store.kind === 'mongodb' ? mongodbImportMaxMib : undefined;
  return { ...deps, maxMib, newCall: () => withNewDeadline(requestBudgetMs, call) };
}
