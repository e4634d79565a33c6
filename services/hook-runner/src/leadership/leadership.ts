import { addAbortListener } from 'node:events';
import { mkdirSync, readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import path from 'node:path';
import type { Bus } from '@colonnade/bus';
import type { ServiceVitals } from '@colonnade/contracts';
import {
  acquireFileLock,
  type FileLock,
  getFileIdentity,
  type LockMonitor,
  monitorLock,
  pause,
  waitForAbort,
} from '@colonnade/service-kit';
import type { ExtendedDateGuard } from '@colonnade/service-kit/date-guard';
import type { FitnessMonitor } from '@colonnade/service-kit/fitness';
import { poll } from '@colonnade/service-kit/retry';
import type { HookRunnerConfig } from '../config.ts';
import { readProcessStartTime, terminateProcessGroup } from '../run/process.ts';
import { openRunStore, type RunStore } from '../store/run-store.ts';
import type { Telemetry } from '../telemetry.ts';
import type { HistoryCopier } from './history-copy.ts';
import { type HeldLeaderLease, LEASE_LOST_GRACE_MS } from './lease.ts';
import { createLeaselessRunnerDetector, LEASE_POLL_MS } from './leaseless-runners.ts';
import { waitForLease } from './standby.ts';
import { sharePoliciesWithStandbys, takeOver } from './take-over.ts';

/**
 * How long to wait for a killed process to exit. A busy kernel takes a moment, and a process stuck on a dead disk never
 * exits.
 */
const EXIT_TIMEOUT_MS = 5000;
const EXIT_POLL_MS = 5;

/**
 * `lost` is aborted when another process may be the leader, or when the lock file or database has been moved. `isHeld`
 * checks the same conditions on demand.
 */
export type RunnerLeadership = Pick<LockMonitor, 'lost' | 'isHeld'> & { store: RunStore };

export type LeadershipDeps = {
  config: HookRunnerConfig;
  bus: Bus;
  telemetry: Telemetry;
  fitness: Pick<FitnessMonitor, 'isStandingDown' | 'nextChange'>;
  dateGuard: ExtendedDateGuard;
  readStandbyVitals(): Promise<ServiceVitals>;
  /** Reports whether this runner leads or could take over now. */
  setCanLead(canLead: boolean): void;
  /** Aborted when a stopping runner terminates its remaining hooks. */
  stopHooks: AbortSignal;
  /** @param term undefined for a leader without a lease */
  work(leadership: RunnerLeadership, standDown: AbortSignal, term: string | undefined): Promise<void>;
};

/**
 * Waits until this process is the leader, and then does the work. Within one state folder, leadership is an OS file
 * lock plus a fence number that every store write checks. Across state folders, it is a lease in HOOK_HISTORY.
 */
export async function runLeaderTerm(deps: LeadershipDeps, stopping: AbortSignal): Promise<void> {
  const { config, bus, telemetry, fitness, setCanLead } = deps;
  const lockFile = path.join(config.stateDir, 'leader.lock');
  const fitnessChanged = fitness.nextChange();
  const signal = AbortSignal.any([stopping, fitnessChanged]);
  using standbyResources = new DisposableStack();
  standbyResources.use(bus.serveVitals('hook-runner', deps.readStandbyVitals));
  if (fitness.isStandingDown()) return await waitForAbort(signal);
  mkdirSync(config.stateDir, { recursive: true, mode: 0o700 });
  setCanLead(config.failover !== 'standby');
  using _resetCanLead = { [Symbol.dispose]: () => setCanLead(false) };
  using lock = await acquireFileLock(lockFile, signal, () => telemetry.waitingForLock(lockFile));
  if (lock === undefined) return;
  let lease: HeldLeaderLease | undefined;
  using leadership = openLeadership(
    path.join(config.stateDir, 'hooks.sqlite'),
    lock,
    deps.dateGuard,
    () => lease?.isHeld() !== false,
  );
  const { store } = leadership;
  if (config.historyCopy) store.lineage.recordOpened();
  const stopWaiting = AbortSignal.any([signal, leadership.lost]);
  await terminateOrphans(store, config.graceMs, telemetry);
  await using leaseResources = new AsyncDisposableStack();
  let copy: HistoryCopier | undefined;
  if (config.historyCopy) {
    const claim = await waitForLease(
      { ...deps, store, lock: buildLockName(lockFile), onPoll: setCanLead },
      stopWaiting,
    );
    if (claim === undefined) return;
    lease = leaseResources.use(claim.lease);
    copy = leaseResources.use(await takeOver({ ...deps, store }, claim, deps.stopHooks));
    leaseResources.use(killHooksOnLeaseLoss(lease, leadership, telemetry));
    await sharePoliciesWithStandbys({ ...deps, store }, claim);
  } else {
    await waitForOtherReaders(deps, stopWaiting);
    if (stopWaiting.aborted) return;
  }
  standbyResources.dispose();
  setCanLead(true);
  telemetry.becameLeader(lockFile);
  using _reportEnd = { [Symbol.dispose]: telemetry.leadershipEnded };
  using _reportLoss = addAbortListener(leadership.lost, () =>
    telemetry.leadershipLost(lockFile, lease?.lost.aborted === true),
  );
  await deps.work(leadership, fitnessChanged, lease?.term);
  if (fitnessChanged.aborted) copy?.handOver();
}

/**
 * Waits while another runner is consuming events. This is the best available safeguard when there is no history stream,
 * and therefore no lease.
 */
async function waitForOtherReaders({ bus, telemetry }: LeadershipDeps, signal: AbortSignal): Promise<void> {
  const readers = createLeaselessRunnerDetector(bus);
  for (let isLogged = false; !signal.aborted; isLogged = true) {
    if ((await readers.poll().catch(() => 'none')) === 'none') return;
    if (!isLogged) telemetry.followingLeader('unknown');
    await pause(LEASE_POLL_MS, signal);
  }
}

/**
 * Names the lock after its file and the kernel's boot ID, so that a copy of the folder or the machine gets a different
 * name.
 */
function buildLockName(file: string): string {
  try {
    return `${readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()}:${getFileIdentity(file)}`;
  } catch {
    return `${hostname()}:${getFileIdentity(file)}`;
  }
}

function openLeadership(
  file: string,
  lock: FileLock,
  dateGuard: ExtendedDateGuard,
  isLeased: () => boolean,
): Disposable & RunnerLeadership & Pick<LockMonitor, 'giveUp'> {
  let currentMonitor: LockMonitor | undefined;
  const store = openRunStore(file, {
    dateGuard,
    isHeld: () => currentMonitor?.isHeld() === true,
    onLost: () => currentMonitor?.giveUp(),
  });
  const initialIdentity = getFileIdentity(file);
  const monitor = monitorLock(() => isLeased() && lock.isHeld() && getFileIdentity(file) === initialIdentity);
  currentMonitor = monitor;
  return {
    ...monitor,
    store,
    [Symbol.dispose]() {
      monitor[Symbol.dispose]();
      store[Symbol.dispose]();
    },
  };
}

/**
 * Gives up leadership as soon as the lease is lost. Running hooks are killed before another host can start any,
 * whatever their grace period.
 */
function killHooksOnLeaseLoss(
  lease: HeldLeaderLease,
  leadership: RunnerLeadership & Pick<LockMonitor, 'giveUp'>,
  telemetry: Telemetry,
): Disposable {
  const resources = new DisposableStack();
  const kill = () => terminateOrphans(leadership.store, 0, telemetry).catch(telemetry.leadershipFailed);
  resources.use(
    addAbortListener(lease.lost, () => {
      leadership.giveUp();
      resources.adopt(setTimeout(kill, LEASE_LOST_GRACE_MS), clearTimeout);
    }),
  );
  return resources;
}

/**
 * Terminates hooks that a previous leader left running. Their progress is unknown, and they must not overlap with new
 * hooks.
 */
async function terminateOrphans(store: RunStore, graceMs: number, telemetry: Telemetry): Promise<void> {
  const orphans = store
    .listRunningProcesses()
    .filter(({ pid, birth }) => readProcessStartTime(pid) === birth);
  await Promise.all(
    orphans.map(async ({ pid, birth }) => {
      await terminateProcessGroup(pid, graceMs);
      await poll(
        { timeoutMs: EXIT_TIMEOUT_MS, pause: EXIT_POLL_MS },
        () => readProcessStartTime(pid) !== birth,
      );
      telemetry.orphanTerminated(pid);
    }),
  );
}
