import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { readLastStoredMs } from '@colonnade/audit-log';
import type { ConsumerState } from '@colonnade/bus';
import { ColonnadeError } from '@colonnade/contracts';

const POLL_MS = 40;

/**
 * Waits for the log to take every record that the stream holds now. The age of its last record would prove nothing,
 * because an idle log has no recent ones either.
 * @param readState reads the state of the log's consumer
 * @returns undefined once the log has caught up, or else the time until which it is known to be complete
 */
export async function waitForLogCatchUp(
  logPath: string,
  readState: () => Promise<ConsumerState>,
  timeoutMs: number,
): Promise<string | undefined> {
  const timeout = AbortSignal.timeout(Math.max(0, Math.ceil(timeoutMs)));
  const isCaughtUp = await Promise.race([
    waitForCatchUp(readState, timeout),
    once(timeout, 'abort').then(() => false),
  ]);
  return isCaughtUp ? undefined : new Date(await readLastStoredMs(logPath)).toISOString();
}

async function waitForCatchUp(
  readState: () => Promise<ConsumerState>,
  timeout: AbortSignal,
): Promise<boolean> {
  try {
    let state = await readState();
    const { lastSeq } = state.stream;
    while (state.waiting > 0 && state.ackedSeq < lastSeq) {
      await sleep(POLL_MS);
      if (timeout.aborted) return false;
      state = await readState();
    }
    return true;
  } catch (error) {
    // Without the stream, the log can still be searched, but nothing shows that it is complete.
    if (error instanceof ColonnadeError) return false;
    throw error;
  }
}
