import { setTimeout as sleep } from 'node:timers/promises';
import { ColonnadeError, formatQuantity } from '@colonnade/contracts';
import type { Session } from '../session.ts';

const POLL_INTERVAL_MS = 500;
/** Far more than can end between two polls. */
const RECENT_GENERATIONS = '100';

/**
 * Waits for the first generation that includes the latest request, and reports its progress.
 * @returns the generation's ID
 * @throws ColonnadeError `expired` after `timeoutS` seconds
 */
export async function waitForGeneration(session: Session, timeoutS: number): Promise<string> {
  const poll = () => session.api().call('GET /generations/current');
  const deadlineMs = performance.now() + timeoutS * 1000;
  const first = await poll();
  // If the request is still pending, this generation started too early to include it.
  const initialId = first.running?.id ?? first.last ?? '';
  const includesRequest = (id: string) => (first.is_due ? id > initialId : id >= initialId);
  let lastProgress = '';
  for (let progress = first; performance.now() < deadlineMs; progress = await poll()) {
    const { last, running } = progress;
    if (last !== null && includesRequest(last)) {
      // Several generations may have ended since the previous poll.
      if (last !== first.last)
        return (await listGenerationsAfter(session, first.last)).findLast(includesRequest) ?? last;
      // Any other ID belongs to an earlier generation, which ran under a later date.
      if (last === initialId) return last;
    }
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

/** Returns IDs, newest first. It goes by position, because an older generation has a higher ID if the date was wrong. */
async function listGenerationsAfter(session: Session, previousId: string | null): Promise<string[]> {
  const { items } = await session.api().call('GET /generations', { query: { limit: RECENT_GENERATIONS } });
  const end = items.findIndex(({ id }) => id === previousId);
  return (end === -1 ? items : items.slice(0, end)).map(({ id }) => id);
}
