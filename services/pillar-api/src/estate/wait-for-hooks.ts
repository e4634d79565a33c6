import { type CallContext, ColonnadeError, withNewDeadline } from '@colonnade/contracts';

/** Longer than the usual request timeout, because hooks call other systems. */
const HOOKS_BUDGET_S = 60;

/**
 * Asks hook-runner to run hooks, and waits up to a minute for them.
 * @param advice what the caller can do if they take longer
 * @throws any error from `runHooks`; ColonnadeError `unavailable` with the advice on timeout
 */
export async function waitForHooks<T>(
  call: CallContext,
  advice: string,
  runHooks: (call: CallContext) => Promise<T>,
): Promise<T> {
  const startedMs = performance.now();
  try {
    return await runHooks(withNewDeadline(HOOKS_BUDGET_S * 1000, call));
  } catch (cause) {
    if (Math.ceil((performance.now() - startedMs) / 1000) < HOOKS_BUDGET_S) throw cause;
    const message = `the hooks did not finish within ${HOOKS_BUDGET_S} s and may still be running: ${advice}`;
    throw new ColonnadeError('unavailable', message, { cause });
  }
}
