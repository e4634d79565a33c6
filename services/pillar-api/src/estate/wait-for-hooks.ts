import { type Call, ColonnadeError, restartCall } from '@colonnade/contracts';

/** Longer than the usual request timeout, because hooks call other systems. */
const HOOKS_BUDGET_S = 60;

/**
 * Asks hook-runner to run hooks, and waits up to a minute for them.
 * @param advice what the caller can do if they take longer
 * @throws any error from `ask`; ColonnadeError `unavailable` with the advice on timeout
 */
export async function waitForHooks<T>(
  call: Call,
  advice: string,
  ask: (call: Call) => Promise<T>,
): Promise<T> {
  const beganMs = performance.now();
  try {
    return await ask(restartCall(HOOKS_BUDGET_S * 1000, call));
  } catch (cause) {
    if (Math.ceil((performance.now() - beganMs) / 1000) < HOOKS_BUDGET_S) throw cause;
    const why = `the hooks did not finish within ${HOOKS_BUDGET_S} s and may still be running: ${advice}`;
    throw new ColonnadeError('unavailable', why, { cause });
  }
}
