import assert from 'node:assert/strict';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { SimulatedHost } from './hosts.ts';
import { type SaltRequestResult, startSaltRequests } from './salt-requests.ts';
import { LONG_WAIT, type Site } from './site.ts';

/** The recovery time that docs/operate/outages.md promises. */
const RECOVERY_MS = 20_000;
/** On a busy machine, there may be a second round of elections, and a request can miss Salt's budget at any time. */
const BUSY_MACHINE = { limitMs: 2 * RECOVERY_MS, strayFailures: 3 };
const IDLE_MACHINE = { limitMs: RECOVERY_MS, strayFailures: 0 };
/**
 * This many consecutive requests must succeed after the promised time. If the lost crypto-kms were still in use, it
 * would get a third of them.
 */
const LATER_REQUESTS = 8;

/**
 * Cuts a host's link while Salt requests a secret every second, and asserts that requests succeed again within the
 * promised time. The link stays down.
 * @param isIdleMachine whether the test has the machine to itself. Only then is the promise checked exactly
 * @param onCut called at the moment the link is cut
 * @returns the milliseconds from the cut to the last failed request
 */
export async function cutLinkDuringSaltRequests(
  { operator }: Site,
  host: SimulatedHost,
  password: string,
  { isIdleMachine = false, onCut }: { isIdleMachine?: boolean; onCut?: () => Promise<void> },
): Promise<number> {
  const { limitMs, strayFailures } = isIdleMachine ? IDLE_MACHINE : BUSY_MACHINE;
  const { results, stop } = await startSaltRequests(operator);
  const isGood = (result: SaltRequestResult) => result.password === password;
  let cutAtMs = 0;
  const isTooLate = (result: SaltRequestResult) => !isGood(result) && result.atMs > cutAtMs + limitMs;
  const isSettled = (result: SaltRequestResult) => isGood(result) && result.atMs > cutAtMs + RECOVERY_MS;
  const hasRecovered = () =>
    results.some(
      (_, end) =>
        end >= LATER_REQUESTS - 1 && results.slice(end + 1 - LATER_REQUESTS, end + 1).every(isSettled),
    );
  const keepsFailing = () => results.filter(isTooLate).length > strayFailures;
  try {
    await waitFor('Salt to ask', () => results.length > 3 && results.slice(-2).every(isGood), LONG_WAIT);
    await host.cutLink();
    cutAtMs = Date.now();
    const decided = waitFor('later requests', () => hasRecovered() || keepsFailing(), LONG_WAIT);
    await Promise.all([decided.then(stop), onCut?.()]);
  } finally {
    await stop();
  }
  const failures = results.filter((result) => result.atMs > cutAtMs && !isGood(result));
  const failureLines = failures.map(({ atMs, errors }) => `${Math.round(atMs - cutAtMs)} ms: ${errors}`);
  const report = `after the loss of ${host.address}:\n${failureLines.join('\n')}`;
  assert.ok(hasRecovered() && !keepsFailing(), report);
  return Math.round((failures.at(-1)?.atMs ?? cutAtMs) - cutAtMs);
}
