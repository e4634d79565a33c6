import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

const LOOK_EVERY_MS = 20;

/** Sends a signal to a whole process group, 0 to ask only. @returns false when nobody is left in it */
function signalGroup(groupId: number, signal: NodeJS.Signals | 0): boolean {
  try {
    process.kill(-groupId, signal);
    return true;
  } catch (thrown) {
    // EPERM: the group has a process that we may no longer signal.
    return (thrown as NodeJS.ErrnoException).code === 'EPERM';
  }
}

/**
 * Ends a process group: TERM, then KILL for what is left after the grace. The hook's exit has not been seen yet, so no
 * other group can have its number.
 */
export async function endGroup(groupId: number, graceMs: number): Promise<void> {
  if (!signalGroup(groupId, 'SIGTERM')) return;
  const deadline = performance.now() + graceMs;
  while (performance.now() < deadline) {
    await sleep(LOOK_EVERY_MS);
    if (!signalGroup(groupId, 0)) return;
  }
  signalGroup(groupId, 'SIGKILL');
}

/** A process, and when it began in the kernel's ticks: another one of the same number began at another time. */
export type ProcessMark = { pid: number; birth: string };

/** When a process began, undefined when it is gone, a zombie, or the system does not say (only Linux does). */
export function processBirth(pid: number): string | undefined {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // The name may hold anything, blanks and parentheses too; what counts stands behind its last one.
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
    return fields[0] === 'Z' || fields[0] === 'X' ? undefined : fields[19];
  } catch {
    return undefined;
  }
}
