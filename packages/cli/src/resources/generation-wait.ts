import { setTimeout as sleep } from 'node:timers/promises';
import { ColonnadeError, formatQuantity } from '@colonnade/contracts';
import type { Session } from '../session.ts';

const POLL_INTERVAL_MS = 500;

/**
 * Waits for the generation that includes the latest request, and reports its progress.
 * @returns the generation's ID
 * @throws ColonnadeError `expired` after `timeoutS` seconds
 */
export async function waitForGeneration(session: Session, timeoutS: number): Promise<string> {
  const poll = () => session.api().call('GET /generations/current');
  const deadlineMs = performance.now() + timeoutS * 1000;
  const first = await poll();
  // If the request is still pending, this generation started too early to include it.
  const initialId = first.running?.id ?? first.last ?? '';
  let lastProgress = '';
  for (let progress = first; performance.now() < deadlineMs; progress = await poll()) {
    const { last, running } = progress;
    if (last !== null && (first.is_due ? last > initialId : last >= initialId)) return last;
    const text =
      running === null
        ? 'waiting for the generation to start'
        : `${running.done} of ${formatQuantity(Number(running.minions), 'minion')}: ${running.step}`;
    if (text !== lastProgress) session.out.note(text);
    lastProgress = text;
    await sleep(POLL_INTERVAL_MS);
  }
  throw new ColonnadeError(
    'expired',
    `the generation is still running after ${timeoutS} s; see "colonnade generation status"`,
  );
}
