import { readFileSync } from 'node:fs';
import { poll } from '@colonnade/service-kit/retry';

const POLL_MS = 20;

/**
 * Signals a whole process group. Signal 0 only checks that the group exists.
 * @returns false if the group has no processes left
 */
function signalGroup(groupId: number, signal: NodeJS.Signals | 0): boolean {
  try {
    process.kill(-groupId, signal);
    return true;
  } catch (error) {
    // EPERM means that the group still has a process, but we are no longer allowed to signal it.
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

/**
 * Terminates a process group with TERM, followed by KILL for anything still running after the grace period. This is
 * safe because we haven't seen the hook exit, so its group ID cannot have been reused.
 */
export async function terminateProcessGroup(groupId: number, graceMs: number): Promise<void> {
  if (!signalGroup(groupId, 'SIGTERM')) return;
  const pollOptions = { timeoutMs: graceMs + POLL_MS, pause: POLL_MS };
  if (!(await poll(pollOptions, () => !signalGroup(groupId, 0)))) signalGroup(groupId, 'SIGKILL');
}

/**
 * A process ID and its start time in kernel ticks. The start time tells it apart from a later process with the same ID.
 */
export type ProcessIdentity = { pid: number; birth: string };

/** Returns a process's start time, or undefined if it has exited, is a zombie, or the system is not Linux. */
export function readProcessStartTime(pid: number): string | undefined {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // The process name can contain spaces and parentheses, so read the fields after the last `)`.
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
    return fields[0] === 'Z' || fields[0] === 'X' ? undefined : fields[19];
  } catch {
    return undefined;
  }
}
