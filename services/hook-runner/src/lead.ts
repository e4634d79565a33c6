import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { acquireFileLock, type FileLock, fileMark, type Hold, watchHold } from '@colonnade/service-kit';
import { endGroup, processBirth } from './run/process.ts';
import { openRunStore, type RunStore } from './store/run-store.ts';
import type { Telemetry } from './telemetry.ts';

/** A busy kernel takes a moment to end a killed process, and cannot end one that waits for a dead disk. */
const DYING_MS = 5000;
const DYING_LOOK_MS = 5;

/**
 * Waits until this process leads, and then does the work. The lead is a lock of the operating system on the state folder, and
 * a number that each write of the store checks. `lost` aborts when another process leads, or the lock or the store was moved.
 */
export async function leadOnce(
  options: { stateDir: string; graceMs: number },
  telemetry: Telemetry,
  work: (store: RunStore, lost: AbortSignal) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const lockFile = path.join(options.stateDir, 'leader.lock');
  mkdirSync(options.stateDir, { recursive: true, mode: 0o700 });
  using lock = await acquireFileLock(lockFile, signal, () => telemetry.standsBy(lockFile));
  if (lock === undefined) return;
  using lead = openLead(path.join(options.stateDir, 'hooks.sqlite'), lock);
  telemetry.leads(lockFile);
  using _shown = { [Symbol.dispose]: telemetry.leadEnded };
  await endOrphans(lead.store, options.graceMs, telemetry);
  try {
    await work(lead.store, lead.lost);
  } finally {
    if (lead.lost.aborted) telemetry.leadLost(lockFile);
  }
}

/** The store under the lead, and the signal that it is lost. */
function openLead(file: string, lock: FileLock): Disposable & { store: RunStore; lost: AbortSignal } {
  let hold: Hold | undefined;
  const store = openRunStore(file, {
    isHeld: () => hold?.isHeld() === true,
    onLost: () => hold?.giveUp(),
  });
  const mark = fileMark(file);
  const held = watchHold(() => lock.isHeld() && fileMark(file) === mark);
  hold = held;
  return {
    store,
    lost: held.lost,
    [Symbol.dispose]() {
      held[Symbol.dispose]();
      store[Symbol.dispose]();
    },
  };
}

/**
 * Ends the hooks that a killed runner has left running. Their progress is unknown, and no other hook may run beside
 * them.
 */
async function endOrphans(store: RunStore, graceMs: number, telemetry: Telemetry): Promise<void> {
  for (const { pid, birth } of store.underWay()) {
    if (processBirth(pid) !== birth) continue;
    await endGroup(pid, graceMs);
    const deadline = performance.now() + DYING_MS;
    while (processBirth(pid) === birth && performance.now() < deadline) await sleep(DYING_LOOK_MS);
    telemetry.orphanEnded(pid);
  }
}
