// pillar-merger's background jobs. packages/service-kit/README.md explains the fields. The only other background work
// is the loop that reads the masters' requests, in bridge/read-loop.ts.

import { toColonnadeError } from '@colonnade/contracts';
import type { JobTable } from '@colonnade/service-kit/jobs';
import type { RefusalRecorder } from './audit-records.ts';
import type { Bridge } from './bridge/bridge.ts';
import type { RedisMemberWatch } from './bridge/members.ts';
import { claimAbandoned, removeDeadConsumers, renewClaims, repairStreams } from './bridge/recovery.ts';
import type { RefusedMasterWatch } from './bridge/redis-refusals.ts';
import type { UnregisteredMasterWatch } from './bridge/unregistered-masters.ts';
import type { EstateCache, MasterListWatch } from './estate-cache.ts';
import type { ForeignStoreWatch } from './foreign-store.ts';
import type { UseReporter } from './lookups/use-reporter.ts';
import { OUTCOME_SEND_INTERVAL_MS, type OutcomeReporter } from './outcomes.ts';
import type { SaltBoxListener } from './salt-box/listener.ts';
import type { Telemetry } from './telemetry.ts';
import type { TrialMerger } from './trial-merge.ts';

type Deps = {
  bridge: Bridge;
  members: RedisMemberWatch;
  redisRefusals: RefusedMasterWatch;
  unregisteredMasters: UnregisteredMasterWatch;
  estate: EstateCache;
  storeWatch: ForeignStoreWatch;
  masters: MasterListWatch;
  refusals: RefusalRecorder;
  outcomes: OutcomeReporter;
  uses: UseReporter;
  trial: TrialMerger;
  telemetry: Telemetry;
};

/** The jobs that every merger runs. None needs a lease, because Redis delivers each request to one merger. */
export function mergerJobs(deps: Deps) {
  const { bridge, members, redisRefusals, estate, masters, refusals, outcomes, telemetry } = deps;
  const { session, recovery } = bridge;
  const redisJobDefaults = {
    waitsFirst: true,
    // `redisFailed` counts every failure, and shares its log rate limit with the read loop.
    countFailure: (error: unknown) => telemetry.redisFailed(toColonnadeError(error)),
  };
  const isPrepared = (): boolean => session.failure === undefined;
  return {
    // Prepares Redis, and signals to masters that a merger is alive. The job also runs when Redis connects or loses the
    // functions.
    beat: { ...redisJobDefaults, everyMs: 1000, run: session.heartbeat },
    guardStreams: { ...redisJobDefaults, everyMs: 500, when: isPrepared, run: () => repairStreams(recovery) },
    keepClaims: {
      ...redisJobDefaults,
      everyMs: Math.ceil(recovery.claimIdleMs / 3),
      when: isPrepared,
      run: () => renewClaims(recovery),
    },
    claimAbandoned: {
      ...redisJobDefaults,
      everyMs: Math.min(recovery.claimIdleMs, 500),
      when: isPrepared,
      run: () => claimAbandoned(recovery),
    },
    removeDeadMergers: {
      ...redisJobDefaults,
      everyMs: 60_000,
      when: isPrepared,
      run: () => removeDeadConsumers(recovery),
    },
    measureWait: {
      ...redisJobDefaults,
      everyMs: 1000,
      run: () => telemetry.loadMeasured(bridge.longestWaitMs(), bridge.reservedBytes()),
    },
    // Picks up a new master's stream, even when no requests arrive.
    watchMasters: {
      everyMs: 500,
      waitsFirst: true,
      run: () => masters.poll(estate, bridge),
      logFailure: (error) => telemetry.jobFailed('watchMasters', error),
    },
    watchMembers: {
      everyMs: 10_000,
      run: members.refresh,
      logFailure: (error) => telemetry.jobFailed('watchMembers', error),
    },
    watchRedisRefusals: {
      everyMs: 10_000,
      waitsFirst: true,
      when: isPrepared,
      run: redisRefusals.poll,
      logFailure: (error) => telemetry.jobFailed('watchRedisRefusals', error),
    },
    watchUnregisteredMasters: {
      everyMs: 10_000,
      waitsFirst: true,
      when: isPrepared,
      run: deps.unregisteredMasters.poll,
      logFailure: (error) => telemetry.jobFailed('watchUnregisteredMasters', error),
    },
    tryMerge: { everyMs: 10_000, run: deps.trial.run },
    compareStores: {
      everyMs: 10_000,
      waitsFirst: true,
      run: deps.storeWatch.poll,
      logFailure: (error) => telemetry.jobFailed('compareStores', error),
    },
    reportOutcomes: {
      everyMs: OUTCOME_SEND_INTERVAL_MS,
      waitsFirst: true,
      run: outcomes.sendIfDue,
      finish: () => outcomes.send(1000),
      logFailure: (error) => telemetry.jobFailed('reportOutcomes', error),
    },
    // Sends the daily reports of use, and repeats the urgent ones that failed.
    reportUses: {
      everyMs: OUTCOME_SEND_INTERVAL_MS,
      waitsFirst: true,
      run: () => deps.uses.send(),
      finish: () => deps.uses.send(1000).then(deps.uses.updateMark),
      logFailure: (error) => telemetry.jobFailed('reportUses', error),
    },
    // This is separate from `reportUses`, which waits for as long as pillar-api hangs.
    watchLostUses: {
      everyMs: 2000,
      waitsFirst: true,
      when: isPrepared,
      run: () => deps.uses.updateMark().then(deps.uses.reportLoss),
      logFailure: (error) => telemetry.jobFailed('watchLostUses', error),
    },
    // This waits for the store, which must not delay the renewal of the mark.
    watchStoredUses: {
      everyMs: 2000,
      waitsFirst: true,
      when: isPrepared,
      run: () => deps.uses.reportRollback(),
      logFailure: (error) => telemetry.jobFailed('watchStoredUses', error),
    },
    recordRefusals: {
      everyMs: 10_000,
      waitsFirst: true,
      run: refusals.flush,
      logFailure: telemetry.recordFailed,
    },
  } satisfies JobTable;
}

/** The jobs of a merger that also answers on Salt.Box's channel. */
export function saltBoxJobs(listener: SaltBoxListener) {
  return {
    // Subscribes to the channel. The job also runs whenever Redis connects.
    subscribe: { everyMs: 1000, waitsFirst: true, run: listener.heartbeat },
    // Keeps other mergers from taking over a request that is only slow.
    renewClaims: { everyMs: listener.renewEveryMs, waitsFirst: true, run: listener.renewClaims },
  } satisfies JobTable;
}
