import { setTimeout as sleep } from 'node:timers/promises';
import { ColonnadeError, quantity } from '@colonnade/contracts';
import type { Session } from '../session.ts';

const LOOK_EVERY_MS = 500;

/**
 * Waits for the generation that covers what was just asked for, and reports its progress.
 * @returns its id
 * @throws ColonnadeError `expired` after `limitS` seconds
 */
export async function waitForGeneration(session: Session, limitS: number): Promise<string> {
  const look = () => session.api().call('GET /generations/current');
  const deadlineMs = performance.now() + limitS * 1000;
  const first = await look();
  // If the request is still due, this generation began too early for it.
  const known = first.running?.id ?? first.last ?? '';
  let told = '';
  for (let now = first; performance.now() < deadlineMs; now = await look()) {
    const { last, running } = now;
    if (last !== null && (first.is_due ? last > known : last >= known)) return last;
    const text =
      running === null
        ? 'waiting for it to begin'
        : `${running.done} of ${quantity(Number(running.minions), 'minion')}: ${running.step}`;
    if (text !== told) session.out.note(text);
    told = text;
    await sleep(LOOK_EVERY_MS);
  }
  throw new ColonnadeError(
    'expired',
    `the generation has not ended after ${limitS} s; it is still running, see "colonnade generation status"`,
  );
}
