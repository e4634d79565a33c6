import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import type { Bus } from '@colonnade/bus';
import { waitForAbort } from '@colonnade/service-kit';
import { type NextRound, startJob } from '@colonnade/service-kit/jobs';
import type { HookRunnerConfig } from '../config.ts';
import type { RunStore } from '../store/run-store.ts';
import type { Telemetry } from '../telemetry.ts';
import {
  claimLease,
  type HeldLeaderLease,
  isLeaseRestored,
  type ObservedLease,
  readLease,
  TAKEOVER_MS,
} from './lease.ts';
import { createLeaselessRunnerDetector, LEASE_POLL_MS } from './leaseless-runners.ts';
import { createHistoryReplica, type HistoryReplica } from './replica.ts';

/** A longer gap between two polls means that this process stalled, and the leader may have stalled with it. */
const MAX_POLL_GAP_MS = 4000;
/** After a NATS outage, the previous leader gets this many polls to resume. */
const QUIET_POLLS = 5;
/** A runner that is still reading events this long after the last renewal must be leading without the lease. */
const UNLEASED_MS = TAKEOVER_MS + 10_000;

export type StandbyDeps = {
  config: Pick<HookRunnerConfig, 'stateDir' | 'failover'>;
  bus: Bus;
  store: RunStore;
  telemetry: Telemetry;
  /** Identifies the lock of the state folder, which this process holds. */
  lock: string;
  /** Called after each poll. `canLead` says whether this runner could take over. */
  onPoll(canLead: boolean): void;
};

export type LeaseClaim = {
  lease: HeldLeaderLease;
  folder: string;
  /** Whether the stream already has the policies. */
  hasPolicies: boolean;
  /**
   * Set if the previous leader used a different state folder. The replica must still catch up to the point of the
   * claim.
   */
  replica: (HistoryReplica & { hasPolicies: boolean }) | undefined;
  /** Whether there was no lease before this claim. */
  isFirst: boolean;
};

/**
 * Follows the leader's copy until this runner has claimed the lease.
 * @returns undefined if `signal` is aborted first
 */
export async function waitForLease(deps: StandbyDeps, signal: AbortSignal): Promise<LeaseClaim | undefined> {
  let claim: LeaseClaim | undefined;
  const poll = createPoll(deps);
  const claimed = new AbortController();
  const job = startJob({
    everyMs: LEASE_POLL_MS,
    when: () => claim === undefined,
    async run() {
      const result = await poll();
      if (typeof result !== 'object' || !('lease' in result)) return result;
      claim = result;
      claimed.abort();
    },
    logFailure(error) {
      deps.onPoll(false);
      deps.telemetry.leadershipFailed(error);
    },
  });
  await waitForAbort(AbortSignal.any([signal, claimed.signal]));
  await job.stop();
  return claim;
}

function createPoll(deps: StandbyDeps): () => Promise<LeaseClaim | NextRound> {
  const { config, bus, store, telemetry, lock } = deps;
  const replica = createHistoryReplica(bus, store, config);
  const watch = createLeaseWatch(lock);
  const readers = createLeaselessRunnerDetector(bus);
  const isStandby = config.failover === 'standby';
  let loggedLeader: string | undefined;
  const logLeader = (leader: string) => {
    if (loggedLeader !== leader) telemetry.followingLeader(leader);
    loggedLeader = leader;
  };
  return async () => {
    const quietPolls = watch.beginPoll();
    const observed = watch.recordLease(await readLease(bus));
    // If there is no lease, the stream is new and its sequence numbers have restarted.
    if (observed === undefined) replica.reset();
    const { folder, hasLedAlone } = store.lineage.read();
    const isOwnFolder = !watch.isAlive() && (observed?.folder === folder || (hasLedAlone && !isStandby));
    if (observed !== undefined && !isOwnFolder && (await replica.advance(observed.has_policies))) {
      // Keep reading until a page comes back empty. Even a single lease renewal counts as a page.
      watch.endPoll(quietPolls);
      return 'more';
    }
    const canLead =
      !isStandby || (observed !== undefined && (isOwnFolder || observed.has_policies) && !watch.isOutdated());
    deps.onPoll(canLead);
    const isFree =
      observed === undefined ||
      observed.lock === lock ||
      observed.is_handed_over === true ||
      (!watch.isAlive() &&
        (isOwnFolder || config.failover === undefined) &&
        (observed.is_released || (await isLeaseRestored(bus, observed))));
    const isExpired = watch.silentMs() >= TAKEOVER_MS - QUIET_POLLS * LEASE_POLL_MS;
    if (!canLead || !(isFree || isExpired)) {
      watch.endPoll(0);
      readers.reset();
      return logLeader(observed?.host ?? 'unknown');
    }
    const readerPresence = await readers.poll();
    if (readerPresence === 'now') watch.recordReader();
    if (readerPresence !== 'none') return logLeader('unknown');
    if (isFree || (quietPolls >= QUIET_POLLS && watch.silentMs() >= TAKEOVER_MS))
      return await tryClaimLease(deps, observed, isOwnFolder ? undefined : replica);
    return watch.endPoll(quietPolls + 1);
  };
}

async function tryClaimLease(
  { config, bus, store, lock }: StandbyDeps,
  observed: ObservedLease | undefined,
  followed: HistoryReplica | undefined,
): Promise<LeaseClaim | undefined> {
  const lineage = store.lineage.read();
  const replica = observed && followed && { ...followed, hasPolicies: observed.has_policies };
  // A replica adopts the new folder name only once it has caught up, so a restart before then rebuilds it.
  const folder = replica === undefined ? store.lineage.ensureName() : randomUUID();
  const hasPolicies =
    config.failover !== undefined && observed?.has_policies === true && !lineage.hasLedAlone;
  const record = { term: randomUUID(), host: hostname(), lock, folder, has_policies: hasPolicies };
  const lease = await claimLease(bus, { ...record, is_released: false }, observed?.seq ?? 0);
  return lease && { lease, folder, hasPolicies, replica, isFirst: observed === undefined };
}

/** Tracks what a runner has learned from polling the lease. */
function createLeaseWatch(lock: string) {
  let newest: ObservedLease | undefined;
  let silentMs = 0;
  let quietPolls = 0;
  let polledMs = performance.now();
  let isAlive = false;
  let isOutdated = false;
  return {
    /**
     * Resets the count, so that it stays at 0 if this poll fails.
     * @returns how many consecutive polls have found no active runner
     */
    beginPoll(): number {
      const count = quietPolls;
      const gapMs = performance.now() - polledMs;
      silentMs += Math.min(gapMs, MAX_POLL_GAP_MS);
      quietPolls = 0;
      polledMs = performance.now();
      return gapMs > MAX_POLL_GAP_MS ? 0 : count;
    },
    endPoll(count: number): void {
      quietPolls = count;
    },
    recordLease(observed: ObservedLease | undefined): ObservedLease | undefined {
      if (observed === undefined || observed.seq === newest?.seq) return observed;
      isAlive ||= newest !== undefined && observed.lock !== lock && observed.seq > newest.seq;
      newest = observed;
      silentMs = 0;
      polledMs = performance.now();
      isOutdated = false;
      return observed;
    },
    recordReader(): void {
      isOutdated ||= silentMs >= UNLEASED_MS;
    },
    silentMs: () => silentMs,
    /** Whether another process has written the lease since this one started watching. */
    isAlive: () => isAlive,
    /** Whether a runner has led without the lease, in which case the policies in the stream may be stale. */
    isOutdated: () => isOutdated,
  };
}
