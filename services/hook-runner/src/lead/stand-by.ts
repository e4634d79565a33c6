import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import type { Bus } from '@colonnade/bus';
import { untilAborted } from '@colonnade/service-kit';
import { type NextRound, startJob } from '@colonnade/service-kit/jobs';
import type { HookRunnerConfig } from '../config.ts';
import type { RunStore } from '../store/run-store.ts';
import type { Telemetry } from '../telemetry.ts';
import { claimLease, type HeldLease, readLease, type SeenLease, TAKEOVER_MS } from './lease.ts';
import { LOOK_EVERY_MS, watchReaders } from './readers.ts';
import { createReplica, type Replica } from './replica.ts';

/** A longer gap between two polls means that this process stalled, and the leader may have stalled with it. */
const LONGEST_GAP_MS = 4000;
/** After a NATS outage, the previous leader gets this many polls to resume. */
const QUIET_POLLS = 5;
/** A runner that is still reading events this long after the last renewal must be leading without the lease. */
const UNLEASED_MS = TAKEOVER_MS + 10_000;

export type StandbyParts = {
  config: Pick<HookRunnerConfig, 'stateDir' | 'failover' | 'compatibility'>;
  bus: Bus;
  store: RunStore;
  telemetry: Telemetry;
  /** Identifies the lock of the state folder, which this process holds. */
  lock: string;
  /** Called after each poll. `canLead` says whether this runner could take over. */
  onLook(canLead: boolean): void;
};

export type Claim = {
  lease: HeldLease;
  folder: string;
  /** Whether the stream already has the policies. */
  hasPolicies: boolean;
  /**
   * Set if the previous leader used a different state folder. The replica must still catch up to the point of the
   * claim.
   */
  replica: (Replica & { hasPolicies: boolean }) | undefined;
  /** Whether there was no lease before this claim. */
  isFirst: boolean;
};

/**
 * Follows the leader's copy until this runner has claimed the lease.
 * @returns undefined if `signal` is aborted first
 */
export async function standBy(parts: StandbyParts, signal: AbortSignal): Promise<Claim | undefined> {
  let claim: Claim | undefined;
  const look = createPoll(parts);
  const claimed = new AbortController();
  const job = startJob({
    everyMs: LOOK_EVERY_MS,
    when: () => claim === undefined,
    async run() {
      const found = await look();
      if (typeof found !== 'object' || !('lease' in found)) return found;
      claim = found;
      claimed.abort();
    },
    logFailure(error) {
      parts.onLook(false);
      parts.telemetry.leadFailed(error);
    },
  });
  await untilAborted(AbortSignal.any([signal, claimed.signal]));
  await job.stop();
  return claim;
}

function createPoll(parts: StandbyParts): () => Promise<Claim | NextRound> {
  const { config, bus, store, telemetry, lock } = parts;
  const replica = createReplica(bus, store, config);
  const watch = createWatch(lock);
  const readers = watchReaders(bus);
  const isStandby = config.failover === 'standby';
  let told: string | undefined;
  const wait = (leader: string) => {
    if (told !== leader) telemetry.follows(leader);
    told = leader;
  };
  return async () => {
    const calmLooks = watch.beginLook();
    const seen = watch.note(await readLease(bus));
    // If there is no lease, the stream is new and its sequence numbers have restarted.
    if (seen === undefined) replica.forget();
    const { folder, hasLedAlone } = store.lineage.read();
    const isOwn = !watch.isAlive() && (seen?.folder === folder || (hasLedAlone && !isStandby));
    if (seen !== undefined && !isOwn && (await replica.advance(seen.has_policies))) {
      // Keep reading until a page comes back empty. Even a single lease renewal counts as a page.
      watch.endLook(calmLooks);
      return 'more';
    }
    const mayLead = !isStandby || (seen !== undefined && (isOwn || seen.has_policies) && !watch.isOutdated());
    parts.onLook(mayLead);
    const isFree =
      seen === undefined ||
      seen.lock === lock ||
      seen.is_handed_over === true ||
      (seen.is_released && !watch.isAlive() && (isOwn || config.failover === undefined));
    const isExpired = watch.silentMs() >= TAKEOVER_MS - QUIET_POLLS * LOOK_EVERY_MS;
    if (!mayLead || !(isFree || isExpired)) {
      watch.endLook(0);
      readers.forget();
      return wait(seen?.host ?? 'unknown');
    }
    const others = await readers.look();
    if (others === 'now') watch.noteReader();
    if (others !== 'none') return wait('unknown');
    if (isFree || (calmLooks >= QUIET_POLLS && watch.silentMs() >= TAKEOVER_MS))
      return await claim(parts, seen, isOwn ? undefined : replica);
    return watch.endLook(calmLooks + 1);
  };
}

async function claim(
  { config, bus, store, lock }: StandbyParts,
  seen: SeenLease | undefined,
  followed: Replica | undefined,
): Promise<Claim | undefined> {
  const own = store.lineage.read();
  const replica = seen && followed && { ...followed, hasPolicies: seen.has_policies };
  // A replica adopts the new folder name only once it has caught up, so a restart before then rebuilds it.
  const folder = replica === undefined ? store.lineage.name() : randomUUID();
  const hasPolicies = config.failover !== undefined && seen?.has_policies === true && !own.hasLedAlone;
  const record = { term: randomUUID(), host: hostname(), lock, folder, has_policies: hasPolicies };
  const lease = await claimLease(bus, { ...record, is_released: false }, seen?.seq ?? 0);
  return lease && { lease, folder, hasPolicies, replica, isFirst: seen === undefined };
}

/** Tracks what a runner has learned from polling the lease. */
function createWatch(lock: string) {
  let newest: SeenLease | undefined;
  let [silentMs, calmLooks, lookedMs] = [0, 0, performance.now()];
  let [isAlive, isOutdated] = [false, false];
  return {
    /**
     * Resets the count, so that it stays at 0 if this poll fails.
     * @returns how many consecutive polls have found no active runner
     */
    beginLook(): number {
      const [count, gapMs] = [calmLooks, performance.now() - lookedMs];
      silentMs += Math.min(gapMs, LONGEST_GAP_MS);
      [calmLooks, lookedMs] = [0, performance.now()];
      return gapMs > LONGEST_GAP_MS ? 0 : count;
    },
    endLook(count: number): void {
      calmLooks = count;
    },
    note(seen: SeenLease | undefined): SeenLease | undefined {
      if (seen === undefined || seen.seq === newest?.seq) return seen;
      isAlive ||= newest !== undefined && seen.lock !== lock && seen.seq > newest.seq;
      [newest, silentMs, lookedMs, isOutdated] = [seen, 0, performance.now(), false];
      return seen;
    },
    noteReader(): void {
      isOutdated ||= silentMs >= UNLEASED_MS;
    },
    silentMs: () => silentMs,
    /** Whether another process has written the lease since this one started watching. */
    isAlive: () => isAlive,
    /** Whether a runner has led without the lease, in which case the policies in the stream may be stale. */
    isOutdated: () => isOutdated,
  };
}
