import { addAbortListener } from 'node:events';
import { mkdirSync, readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import path from 'node:path';
import type { Bus } from '@colonnade/bus';
import type { OwnVitals } from '@colonnade/contracts';
import {
  acquireFileLock,
  type FileLock,
  fileIdentity,
  type Hold,
  pause,
  untilAborted,
  watchHold,
} from '@colonnade/service-kit';
import type { DateWatch } from '@colonnade/service-kit/date-guard';
import type { Fitness } from '@colonnade/service-kit/fitness';
import { poll } from '@colonnade/service-kit/retry';
import type { HookRunnerConfig } from '../config.ts';
import { endGroup, processBirth } from '../run/process.ts';
import { openRunStore, type RunStore } from '../store/run-store.ts';
import type { Telemetry } from '../telemetry.ts';
import type { Copy } from './copy.ts';
import { type HeldLease, LAST_GRACE_MS } from './lease.ts';
import { LOOK_EVERY_MS, watchReaders } from './readers.ts';
import { standBy } from './stand-by.ts';
import { sharePolicies, takeOver } from './take-over.ts';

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
export type Lead = Pick<Hold, 'lost' | 'isHeld'> & { store: RunStore };

export type LeadParts = {
  config: HookRunnerConfig;
  bus: Bus;
  telemetry: Telemetry;
  fitness: Pick<Fitness, 'standsDown' | 'nextChange'>;
  dateGuard: DateWatch;
  readStandbyVitals(): Promise<OwnVitals>;
  /** Reports whether this runner leads or could take over now. */
  noteCanLead(canLead: boolean): void;
  /** Aborted when a stopping runner terminates its remaining hooks. */
  stopHooks: AbortSignal;
  /** @param term undefined for a leader without a lease */
  work(lead: Lead, standDown: AbortSignal, term: string | undefined): Promise<void>;
};

/**
 * Waits until this process is the leader, and then does the work. Within one state folder, leadership is an OS file
 * lock plus a fence number that every store write checks. Across state folders, it is a lease in HOOK_HISTORY.
 */
export async function leadOnce(deps: LeadParts, stopping: AbortSignal): Promise<void> {
  const { config, bus, telemetry, fitness, noteCanLead } = deps;
  const lockFile = path.join(config.stateDir, 'leader.lock');
  const change = fitness.nextChange();
  const signal = AbortSignal.any([stopping, change]);
  using standbyResources = new DisposableStack();
  standbyResources.use(bus.serveVitals('hook-runner', deps.readStandbyVitals));
  if (fitness.standsDown()) return await untilAborted(signal);
  mkdirSync(config.stateDir, { recursive: true, mode: 0o700 });
  noteCanLead(config.failover !== 'standby');
  using _resetCanLead = { [Symbol.dispose]: () => noteCanLead(false) };
  using lock = await acquireFileLock(lockFile, signal, () => telemetry.standsBy(lockFile));
  if (lock === undefined) return;
  let lease: HeldLease | undefined;
  using lead = openLeadership(
    path.join(config.stateDir, 'hooks.sqlite'),
    lock,
    deps.dateGuard,
    () => lease?.isHeld() !== false,
  );
  const { store } = lead;
  if (config.historyCopy) store.lineage.noteOpened();
  const stopWaiting = AbortSignal.any([signal, lead.lost]);
  await terminateOrphans(store, config.graceMs, telemetry);
  await using leaseResources = new AsyncDisposableStack();
  let copy: Copy | undefined;
  if (config.historyCopy) {
    const claim = await standBy(
      { ...deps, store, lock: buildLockName(lockFile), onLook: noteCanLead },
      stopWaiting,
    );
    if (claim === undefined) return;
    lease = leaseResources.use(claim.lease);
    copy = leaseResources.use(await takeOver({ ...deps, store }, claim, deps.stopHooks));
    leaseResources.use(killHooksOnLeaseLoss(lease, lead, telemetry));
    await sharePolicies({ ...deps, store }, claim);
  } else {
    await waitForOtherReaders(deps, stopWaiting);
    if (stopWaiting.aborted) return;
  }
  standbyResources.dispose();
  noteCanLead(true);
  telemetry.leads(lockFile);
  using _reportEnd = { [Symbol.dispose]: telemetry.leadEnded };
  using _reportLoss = addAbortListener(lead.lost, () =>
    telemetry.leadLost(lockFile, lease?.lost.aborted === true),
  );
  await deps.work(lead, change, lease?.term);
  if (change.aborted) copy?.handOver();
}

/**
 * Waits while another runner is consuming events. This is the best available safeguard when there is no history stream,
 * and therefore no lease.
 */
async function waitForOtherReaders({ bus, telemetry }: LeadParts, signal: AbortSignal): Promise<void> {
  const readers = watchReaders(bus);
  for (let isLogged = false; !signal.aborted; isLogged = true) {
    if ((await readers.look().catch(() => 'none')) === 'none') return;
    if (!isLogged) telemetry.follows('unknown');
    await pause(LOOK_EVERY_MS, signal);
  }
}

/**
 * Names the lock after its file and the kernel's boot ID, so that a copy of the folder or the machine gets a different
 * name.
 */
function buildLockName(file: string): string {
  try {
    return `${readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()}:${fileIdentity(file)}`;
  } catch {
    return `${hostname()}:${fileIdentity(file)}`;
  }
}

function openLeadership(
  file: string,
  lock: FileLock,
  dateGuard: DateWatch,
  isLeased: () => boolean,
): Disposable & Lead & Pick<Hold, 'giveUp'> {
  let hold: Hold | undefined;
  const store = openRunStore(file, {
    dateGuard,
    isHeld: () => hold?.isHeld() === true,
    onLost: () => hold?.giveUp(),
  });
  const initialIdentity = fileIdentity(file);
  const watchedHold = watchHold(() => isLeased() && lock.isHeld() && fileIdentity(file) === initialIdentity);
  hold = watchedHold;
  return {
    ...watchedHold,
    store,
    [Symbol.dispose]() {
      watchedHold[Symbol.dispose]();
      store[Symbol.dispose]();
    },
  };
}

/**
 * Gives up leadership as soon as the lease is lost. Running hooks are killed before another host can start any,
 * whatever their grace period.
 */
function killHooksOnLeaseLoss(
  lease: HeldLease,
  lead: Lead & Pick<Hold, 'giveUp'>,
  telemetry: Telemetry,
): Disposable {
  const resources = new DisposableStack();
  const kill = () => terminateOrphans(lead.store, 0, telemetry).catch(telemetry.leadFailed);
  resources.use(
    addAbortListener(lease.lost, () => {
      lead.giveUp();
      resources.adopt(setTimeout(kill, LAST_GRACE_MS), clearTimeout);
    }),
  );
  return resources;
}

/**
 * Terminates hooks that a previous leader left running. Their progress is unknown, and they must not overlap with new
 * hooks.
 */
async function terminateOrphans(store: RunStore, graceMs: number, telemetry: Telemetry): Promise<void> {
  const orphans = store.underWay().filter(({ pid, birth }) => processBirth(pid) === birth);
  await Promise.all(
    orphans.map(async ({ pid, birth }) => {
      await endGroup(pid, graceMs);
      await poll({ limitMs: EXIT_TIMEOUT_MS, pause: EXIT_POLL_MS }, () => processBirth(pid) !== birth);
      telemetry.orphanEnded(pid);
    }),
  );
}
