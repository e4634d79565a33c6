import { addAbortListener } from 'node:events';
import { mkdirSync, readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Bus } from '@colonnade/bus';
import type { OwnVitals } from '@colonnade/contracts';
import {
  acquireFileLock,
  type FileLock,
  fileMark,
  type Hold,
  pause,
  watchHold,
} from '@colonnade/service-kit';
import type { HookRunnerConfig } from '../config.ts';
import { endGroup, processBirth } from '../run/process.ts';
import { openRunStore, type RunStore } from '../store/run-store.ts';
import type { Telemetry } from '../telemetry.ts';
import { type HeldLease, LAST_GRACE_MS } from './lease.ts';
import { LOOK_EVERY_MS, watchReaders } from './readers.ts';
import { standBy } from './stand-by.ts';
import { sharePolicies, takeOver } from './take-over.ts';

/** A busy kernel takes a moment to end a killed process, and cannot end one that waits for a dead disk. */
const DYING_MS = 5000;
const DYING_LOOK_MS = 5;

/** `lost` aborts when another process may lead, or the lock or the store was moved. `isHeld` checks that now. */
export type Lead = Pick<Hold, 'lost' | 'isHeld'> & { store: RunStore };

export type LeadParts = {
  config: HookRunnerConfig;
  bus: Bus;
  telemetry: Telemetry;
  readStandbyVitals(canLead: boolean): Promise<OwnVitals>;
  /** Aborted when a stopping runner ends its last hooks. */
  stopHooks: AbortSignal;
  work(lead: Lead): Promise<void>;
};

/**
 * Waits until this process leads, and then does the work. Within a state folder, the lead is a lock of the operating system,
 * and a number that each write of the store checks. Between state folders, it is a lease in HOOK_HISTORY.
 */
export async function leadOnce(parts: LeadParts, signal: AbortSignal): Promise<void> {
  const { config, bus, telemetry } = parts;
  const lockFile = path.join(config.stateDir, 'leader.lock');
  mkdirSync(config.stateDir, { recursive: true, mode: 0o700 });
  let canLead = config.failover !== 'standby';
  using waiting = new DisposableStack();
  waiting.use(bus.serveVitals('hook-runner', () => parts.readStandbyVitals(canLead)));
  using lock = await acquireFileLock(lockFile, signal, () => telemetry.standsBy(lockFile));
  if (lock === undefined) return;
  let lease: HeldLease | undefined;
  using lead = openLead(path.join(config.stateDir, 'hooks.sqlite'), lock, () => lease?.isHeld() !== false);
  const { store } = lead;
  if (config.historyCopy) store.lineage.noteOpened();
  const stopWaiting = AbortSignal.any([signal, lead.lost]);
  await endOrphans(store, config.graceMs, telemetry);
  await using held = new AsyncDisposableStack();
  if (config.historyCopy) {
    const onLook = (can: boolean) => {
      canLead = can;
    };
    const claim = await standBy({ ...parts, store, lock: nameLock(lockFile), onLook }, stopWaiting);
    if (claim === undefined) return;
    lease = held.use(claim.lease);
    held.use(await takeOver({ ...parts, store }, claim, parts.stopHooks));
    held.use(endHooksWith(lease, lead, telemetry));
    await sharePolicies({ ...parts, store }, claim);
  } else {
    await waitForOtherReaders(parts, stopWaiting);
    if (stopWaiting.aborted) return;
  }
  waiting.dispose();
  telemetry.leads(lockFile);
  using _shown = { [Symbol.dispose]: telemetry.leadEnded };
  using _told = addAbortListener(lead.lost, () => telemetry.leadLost(lockFile, lease?.lost.aborted === true));
  await parts.work(lead);
}

/** Without the stream there is no lease. A runner can only see that another one is at work already. */
async function waitForOtherReaders({ bus, telemetry }: LeadParts, signal: AbortSignal): Promise<void> {
  const readers = watchReaders(bus);
  for (let isTold = false; !signal.aborted; isTold = true) {
    if ((await readers.look().catch(() => 'none')) === 'none') return;
    if (!isTold) telemetry.follows('unknown');
    await pause(LOOK_EVERY_MS, signal);
  }
}

/** The same only for the same file under the same running kernel, so a copy of the folder or of the machine has another name. */
function nameLock(file: string): string {
  try {
    return `${readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()}:${fileMark(file)}`;
  } catch {
    return `${hostname()}:${fileMark(file)}`;
  }
}

function openLead(
  file: string,
  lock: FileLock,
  isLeased: () => boolean,
): Disposable & Lead & Pick<Hold, 'giveUp'> {
  let hold: Hold | undefined;
  const store = openRunStore(file, {
    isHeld: () => hold?.isHeld() === true,
    onLost: () => hold?.giveUp(),
  });
  const mark = fileMark(file);
  const held = watchHold(() => isLeased() && lock.isHeld() && fileMark(file) === mark);
  hold = held;
  return {
    ...held,
    store,
    [Symbol.dispose]() {
      held[Symbol.dispose]();
      store[Symbol.dispose]();
    },
  };
}

/** A lost lease ends the lead at once. Whatever their grace, its hooks are killed before another host starts any. */
function endHooksWith(lease: HeldLease, lead: Lead & Pick<Hold, 'giveUp'>, telemetry: Telemetry): Disposable {
  const watching = new DisposableStack();
  const kill = () => endOrphans(lead.store, 0, telemetry).catch(telemetry.leadFailed);
  watching.use(
    addAbortListener(lease.lost, () => {
      lead.giveUp();
      watching.adopt(setTimeout(kill, LAST_GRACE_MS), clearTimeout);
    }),
  );
  return watching;
}

/** Ends the hooks that an ended lead has left running. Their progress is unknown, and no other hook may run beside them. */
async function endOrphans(store: RunStore, graceMs: number, telemetry: Telemetry): Promise<void> {
  const orphans = store.underWay().filter(({ pid, birth }) => processBirth(pid) === birth);
  await Promise.all(
    orphans.map(async ({ pid, birth }) => {
      await endGroup(pid, graceMs);
      const deadline = performance.now() + DYING_MS;
      while (processBirth(pid) === birth && performance.now() < deadline) await sleep(DYING_LOOK_MS);
      telemetry.orphanEnded(pid);
    }),
  );
}
