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

/** A longer gap between two looks is a stall of this process, during which the leader may have been stalled too. */
const LONGEST_GAP_MS = 4000;
/** After an outage of NATS, the last leader gets this many looks to resume. */
const CALM_LOOKS = 5;
/** A runner that still reads events this long after the last renewal leads without the lease. */
const UNLEASED_MS = TAKEOVER_MS + 10_000;

export type StandbyParts = {
  config: Pick<HookRunnerConfig, 'stateDir' | 'failover'>;
  bus: Bus;
  store: RunStore;
  telemetry: Telemetry;
  /** Identifies the lock of the state folder, which this process holds. */
  lock: string;
  /** Told after each look whether this runner could take over. */
  onLook(canLead: boolean): void;
};

export type Claim = {
  lease: HeldLease;
  folder: string;
  /** Whether the stream has the policies already. */
  hasPolicies: boolean;
  /** Present if the last leader had another state folder. It still has to catch up with the claim. */
  replica: (Replica & { hasPolicies: boolean }) | undefined;
  /** There was no lease. */
  isFirst: boolean;
};

/** Follows the leader's copy until this runner has claimed the lease. @returns undefined at the signal */
export async function standBy(parts: StandbyParts, signal: AbortSignal): Promise<Claim | undefined> {
  let claim: Claim | undefined;
  const look = createLook(parts);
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

function createLook(parts: StandbyParts): () => Promise<Claim | NextRound> {
  const { config, bus, store, telemetry, lock } = parts;
  const replica = createReplica(bus, store, config.stateDir);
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
    // Without a lease, the stream is new, and its sequences have started again.
    if (seen === undefined) replica.forget();
    const { folder, hasLedAlone } = store.lineage.read();
    const isOwn = !watch.isAlive() && (seen?.folder === folder || (hasLedAlone && !isStandby));
    if (seen !== undefined && !isOwn && (await replica.advance(seen.has_policies))) {
      // A renewal alone is a page too, so only the next, empty one ends the look.
      watch.endLook(calmLooks);
      return 'more';
    }
    const mayLead = !isStandby || (seen !== undefined && (isOwn || seen.has_policies) && !watch.isOutdated());
    parts.onLook(mayLead);
    const isFree =
      seen === undefined ||
      seen.lock === lock ||
      (seen.is_released && !watch.isAlive() && (isOwn || config.failover === undefined));
    const isExpired = watch.silentMs() >= TAKEOVER_MS - CALM_LOOKS * LOOK_EVERY_MS;
    if (!mayLead || !(isFree || isExpired)) {
      watch.endLook(0);
      readers.forget();
      return wait(seen?.host ?? 'unknown');
    }
    const others = await readers.look();
    if (others === 'now') watch.noteReader();
    if (others !== 'none') return wait('unknown');
    if (isFree || (calmLooks >= CALM_LOOKS && watch.silentMs() >= TAKEOVER_MS))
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
  // A replica gets its name only when it has caught up. Until then, a restart builds it again.
  const folder = replica === undefined ? store.lineage.name() : randomUUID();
  const hasPolicies = config.failover !== undefined && seen?.has_policies === true && !own.hasLedAlone;
  const record = { term: randomUUID(), host: hostname(), lock, folder, has_policies: hasPolicies };
  const lease = await claimLease(bus, { ...record, is_released: false }, seen?.seq ?? 0);
  return lease && { lease, folder, hasPolicies, replica, isFirst: seen === undefined };
}

/** What a runner has learned from watching the lease. */
function createWatch(lock: string) {
  let newest: SeenLease | undefined;
  let [silentMs, calmLooks, lookedMs] = [0, 0, performance.now()];
  let [isAlive, isOutdated] = [false, false];
  return {
    /** A look that fails leaves the count at 0. @returns how many looks in a row have found nobody at work */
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
    /** Another process has written the lease while this one watched. */
    isAlive: () => isAlive,
    /** A runner has led without the lease, so the policies in the stream may be old. */
    isOutdated: () => isOutdated,
  };
}
