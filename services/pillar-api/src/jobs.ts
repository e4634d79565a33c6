// The background jobs of pillar-api. packages/service-kit/README.md explains the fields.

import type { Auditor } from '@colonnade/audit';
import { HEARTBEAT_MS } from '@colonnade/bus';
import { DAY_MS, startCall, toColonnadeError } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { DateGuard } from '@colonnade/service-kit/date-guard';
import type { Job, JobTable } from '@colonnade/service-kit/jobs';
import { closeExpiredProposals } from './approvals/cleanup.ts';
import { sweepImports } from './bulk/import.ts';
import type { PillarApiConfig } from './config.ts';
import type { Estate } from './estate/estate.ts';
import type { ChangeStreams } from './estate/live-feed/change-streams.ts';
import { measureOutbox, type OutboxRelay } from './estate/outbox-relay.ts';
import type { HistoryRetention } from './estate/retention.ts';
import { deleteExpired } from './expiry/delete-expired.ts';
import {
  type FindExpired,
  findOldPendingMinions,
  findOldTasks,
  findOldTokens,
} from './expiry/find-expired.ts';
import type { GeneratedValueScheduler } from './generated-values/generator.ts';
import type { HealthExaminer } from './health/examine.ts';
import { updateTokenExpiryMetric } from './health/token-expiry.ts';
import type { DenialLimit } from './http/denials.ts';
import { sweepSignIns } from './identity/sign-ins.ts';
import type { InstallationMonitor } from './installation/monitor.ts';
import type { MembershipRepair } from './minions/membership/repair.ts';
import type { SecretUseKeeper } from './minions/secret-use-keeper.ts';
import type { StateReliabilityMonitor } from './minions/states/reliability.ts';
import type { RewrapWorker } from './secrets/rewrap/worker.ts';
import type { StreamCapacityManager } from './service-events/stream-capacity.ts';
import type { DeliveryDeps } from './subscriptions/deliver.ts';
import type { ExchangeGateway } from './subscriptions/exchange.ts';
import { createFailureReporters, deliverEvents } from './subscriptions/jobs.ts';
import type { TaskStatePublisher } from './tasks/task-states.ts';
import type { Telemetry } from './telemetry.ts';

/** The leases kept in the store. */
export function defineLeases(store: EstateStore, { relayLeaseMs }: Pick<PillarApiConfig, 'relayLeaseMs'>) {
  return {
    relay: { store, name: 'outbox-relay', ttlMs: relayLeaseMs },
    retention: { store, name: 'history-retention', ttlMs: 30_000 },
    rewrap: { store, name: 'key-rewrap', ttlMs: 10_000 },
    delivery: { store, name: 'deliver-events', ttlMs: relayLeaseMs },
    generator: { store, name: 'generate-values', ttlMs: 10_000 },
    proposals: { store, name: 'close-proposals', ttlMs: 30_000 },
    signIns: { store, name: 'sweep-sign-ins', ttlMs: 30_000 },
  };
}

/** Returns a store that neither grants nor renews this process's leases while `shouldDecline` is true. */
export function declineLeases(store: EstateStore, shouldDecline: () => boolean): EstateStore {
  return {
    ...store,
    acquireLease: async (...args) => (shouldDecline() ? undefined : store.acquireLease(...args)),
  };
}

export type JobDeps = {
  config: Pick<PillarApiConfig, 'relayPollMs' | 'relayLeaseMs' | 'changesPollMs' | 'apiRole'>;
  store: EstateStore;
  estate: Estate;
  dateGuard: DateGuard;
  installation: InstallationMonitor;
  memberships: MembershipRepair;
  relay: OutboxRelay;
  taskStates: TaskStatePublisher;
  changes: ChangeStreams;
  retention: HistoryRetention;
  rewrap: RewrapWorker;
  generator: GeneratedValueScheduler;
  subscriptions: ExchangeGateway;
  streamCapacity: StreamCapacityManager;
  denials: DenialLimit;
  auditor: Auditor;
  examine: HealthExaminer;
  uses: SecretUseKeeper;
  evidence: StateReliabilityMonitor;
  telemetry: Telemetry;
  wakeDelivery(): void;
  /** Resolves to true when there is nothing left to do. */
  registerNewAdmin(): Promise<boolean>;
  recordRetired(): Promise<void>;
};

type PickDeps<Name extends keyof JobDeps> = Pick<JobDeps, Name>;

export type JobName =
  | keyof ReturnType<typeof estateJobs>
  | keyof ReturnType<typeof secretUseJobs>
  | keyof ReturnType<typeof maintenanceJobs>
  | keyof ReturnType<typeof expiryJobs>
  | keyof ReturnType<typeof identityJobs>
  | keyof ReturnType<typeof httpJobs>
  | keyof ReturnType<typeof healthJobs>
  | keyof ReturnType<typeof eventJobs>;

export function estateJobs(
  deps: PickDeps<
    'config' | 'store' | 'relay' | 'taskStates' | 'changes' | 'telemetry' | 'generator' | 'memberships'
  >,
) {
  const { config, store, relay, taskStates, changes, telemetry } = deps;
  const leases = defineLeases(store, config);
  return {
    // Woken by each write. The relay holds `leases.relay` between rounds, and uses it as a fence when it drops events
    // from the outbox.
    relayOutbox: {
      everyMs: config.relayPollMs,
      run: ({ signal }) => relay.publish(signal),
      finish: () => relay.finish(),
      backoff: { firstMs: 100, maxMs: 5000, jitter: [0.5, 1] },
      countFailure: (error) => telemetry.countRelayFailure(toColonnadeError(error)),
      logFailure: (error, { retryInMs }) =>
        telemetry.relayFailed({ error: toColonnadeError(error), retryInMs }),
    },
    // Woken by each write of a task.
    publishTaskStates: {
      everyMs: 1000,
      run: () => taskStates.publish(),
      logFailure: telemetry.taskStatesFailed,
    },
    // Woken by each write.
    streamChanges: {
      everyMs: config.changesPollMs,
      run: () => changes.poll(),
      logFailure: telemetry.changesFailed,
    },
    beatChangeStreams: {
      everyMs: 15_000,
      run: () => changes.sendHeartbeats(),
      logFailure: telemetry.changesFailed,
    },
    // Woken by each write. A pass runs at startup, after recipes or memberships change, and when a value is due.
    generateValues: {
      everyMs: 1000,
      when: () => deps.generator.isDue(),
      lease: leases.generator,
      run: (round) => deps.generator.run(round),
      backoff: { firstMs: 1000, maxMs: 30_000 },
      logFailure: (error) => telemetry.jobFailed('generateValues', error),
    },
    // Every process runs this without a lease, because the store rejects a duplicate repair.
    repairMemberships: {
      everyMs: 5000,
      run: () => deps.memberships.run(),
      logFailure: (error) => telemetry.jobFailed('repairMemberships', error),
    },
    measureOutbox: {
      everyMs: 1000,
      run: () => measureOutbox(store, telemetry),
      logFailure: (error) => telemetry.jobFailed('measureOutbox', error),
    },
  } satisfies JobTable;
}

export function secretUseJobs({ uses, telemetry }: PickDeps<'uses' | 'telemetry'>) {
  return {
    // Every process runs this without a lease, because a second request to hook-runner does no harm.
    checkSecretUses: {
      everyMs: 2000,
      waitsFirst: true,
      run: uses.requestGenerations,
      logFailure: (error) => telemetry.jobFailed('checkSecretUses', error),
    },
  } satisfies JobTable;
}

export function maintenanceJobs(
  deps: PickDeps<'config' | 'store' | 'retention' | 'rewrap' | 'telemetry' | 'estate' | 'dateGuard'>,
) {
  const { config, store, retention, rewrap, telemetry } = deps;
  const leases = defineLeases(store, config);
  return {
    trimHistory: {
      everyMs: retention.everyMs,
      waitsFirst: true,
      lease: leases.retention,
      run: ({ signal }) => retention.runScheduled(signal),
      logFailure: (error) => telemetry.historyTrimFailed({ error: toColonnadeError(error) }),
    },
    // Woken when a user requests a run. The timer picks up runs that other processes left unfinished.
    rewrapValues: {
      everyMs: 2000,
      waitsFirst: true,
      when: () => rewrap.isDue(),
      lease: leases.rewrap,
      run: (round) => rewrap.run(round),
      logFailure: (error) => telemetry.rewrapFailed({ error: toColonnadeError(error) }),
    },
    sweepSignIns: {
      everyMs: 600_000,
      waitsFirst: true,
      lease: leases.signIns,
      run: () => sweepSignIns(store, deps.dateGuard),
      logFailure: (error) => telemetry.jobFailed('sweepSignIns', error),
    },
    closeExpiredProposals: {
      everyMs: 600_000,
      waitsFirst: true,
      lease: leases.proposals,
      run: () => closeExpiredProposals(deps.estate, deps.dateGuard),
      logFailure: (error) => telemetry.jobFailed('closeExpiredProposals', error),
    },
    sweepImports: {
      everyMs: 60_000,
      when: () => deps.dateGuard.trustedNowMs() !== undefined,
      run: () => sweepImports(store, telemetry),
      logFailure: (error) => telemetry.jobFailed('sweepImports', error),
    },
  } satisfies JobTable;
}

/** Every process runs these without a lease, because the store rejects a second deletion. */
export function expiryJobs(
  config: PillarApiConfig,
  deps: PickDeps<'estate' | 'auditor' | 'dateGuard' | 'telemetry'>,
) {
  const createExpiryJob = (days: number | undefined, find: FindExpired): Job => ({
    everyMs: 3_600_000,
    async run({ signal }) {
      const nowMs = deps.dateGuard.trustedNowMs();
      if (days === undefined || nowMs === undefined) return;
      await deleteExpired(deps, find(deps.estate, nowMs - days * DAY_MS), signal);
    },
    backoff: { firstMs: 1000, maxMs: 600_000 },
    logFailure: (error) => deps.telemetry.jobFailed('deleteExpired', error),
  });
  return {
    deleteOldTasks: createExpiryJob(config.tasksKeepDays, findOldTasks),
    deleteOldTokens: createExpiryJob(config.tokensKeepDays, findOldTokens),
    deleteOldPendingMinions: createExpiryJob(config.pendingMinionsKeepDays, findOldPendingMinions),
  } satisfies JobTable;
}

export function identityJobs(
  deps: PickDeps<'telemetry' | 'registerNewAdmin' | 'recordRetired' | 'installation'>,
) {
  const { telemetry } = deps;
  return {
    // No `logFailure`: the check logs what it finds. It repeats sooner until crypto-kms has answered for the first time.
    checkInstallation: {
      everyMs: 5000,
      async run() {
        await deps.installation.check();
        return deps.installation.getStoreMark()?.installation === undefined ? { pauseMs: 1000 } : undefined;
      },
    },
    // Runs until the token is registered.
    registerNewAdmin: {
      run: async () => ((await deps.registerNewAdmin()) ? undefined : { pauseMs: 5000 }),
      logFailure: (error) => telemetry.jobFailed('registerNewAdmin', error),
    },
    // Runs until every bootstrap token retired at this startup has an audit record.
    recordRetired: {
      run: deps.recordRetired,
      logFailure: (error) => telemetry.jobFailed('recordRetired', error),
    },
  } satisfies JobTable;
}

export function httpJobs(deps: PickDeps<'denials'>) {
  return {
    // No `logFailure`: the report logs its own failure, along with the number of denials.
    recordDenials: { everyMs: 1000, run: () => deps.denials.flushIfDue() },
  } satisfies JobTable;
}

export function healthJobs(deps: PickDeps<'store' | 'telemetry' | 'examine' | 'evidence'>) {
  const { store, telemetry } = deps;
  return {
    measureTokenEnds: {
      everyMs: 300_000,
      run: () => updateTokenExpiryMetric(store, telemetry),
      logFailure: (error) => telemetry.jobFailed('measureTokenEnds', error),
    },
    // Waits before the first run, because the other services may still be starting.
    measureHealth: {
      everyMs: 60_000,
      waitsFirst: true,
      run: async () => void (await deps.examine(startCall(5000))),
      logFailure: (error) => telemetry.jobFailed('measureHealth', error),
    },
    // Refreshes sooner while the states of minions are unknown, as they are at startup.
    watchMinionReports: {
      everyMs: 10_000,
      async run({ signal }) {
        await deps.evidence.refresh(signal);
        return deps.evidence.gap() === undefined ? undefined : { pauseMs: 2000 };
      },
      logFailure: (error) => telemetry.jobFailed('watchMinionReports', error),
    },
  } satisfies JobTable;
}

export function eventJobs(
  deps: PickDeps<'config' | 'store' | 'subscriptions' | 'telemetry' | 'streamCapacity' | 'wakeDelivery'>,
) {
  const { config, store, subscriptions, telemetry } = deps;
  const leases = defineLeases(store, config);
  return {
    // Woken by publishers. Every process runs this without a lease, because removing the same events twice is harmless.
    makeRoom: {
      everyMs: 10_000,
      run: () => deps.streamCapacity.reclaim(),
      backoff: { firstMs: 100, maxMs: 2000 },
      logFailure: (error) => telemetry.jobFailed('makeRoom', error),
    },
    // Runs until it has succeeded once. After that, the client reconnects by itself.
    connectExchange: {
      run: () => subscriptions.connect().then(deps.wakeDelivery),
      ...createFailureReporters(telemetry.delivery),
    },
    // Lets the other instances notice a lost host, and disconnects those that have gone silent.
    exchangeHeartbeat: {
      everyMs: HEARTBEAT_MS,
      run: subscriptions.heartbeat,
      logFailure: (error) => telemetry.jobFailed('exchangeHeartbeat', error),
    },
    // One round lasts until the service stops. It runs the jobs in subscriptions/jobs.ts, which take the leases.
    deliverEvents: {
      everyMs: 1000,
      when: () => config.apiRole !== 'api' && subscriptions.getDeliveryDeps() !== undefined,
      run: ({ signal }) =>
        subscriptions.closeAfter(
          deliverEvents(subscriptions.getDeliveryDeps() as DeliveryDeps, leases.delivery, signal),
        ),
      ...createFailureReporters(telemetry.delivery),
    },
  } satisfies JobTable;
}
