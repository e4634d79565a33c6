import { type Call, ColonnadeError, restartCall } from '@colonnade/contracts';

/** Longer than other requests may take, because hooks ask other systems. */
const HOOKS_BUDGET_S = 60;

/**
 * Asks hook-runner to run hooks, and waits a minute for them.
 * @param advice what the caller can do if they take longer
 * @throws what `ask` throws; ColonnadeError `unavailable` with the advice after that minute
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
    const why = `the hooks have not ended after ${HOOKS_BUDGET_S} s, and may still run: ${advice}`;
    throw new ColonnadeError('unavailable', why, { cause });
  }
}
