// The handler of Ctrl-C runs only when the event loop gets a turn.
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Steps } from '@colonnade/estate-files';
import { yieldIfBusy } from '@colonnade/service-kit/scheduling';

/**
 * Notices a Ctrl-C that came during synchronous work.
 * @throws Interrupted
 */
export async function stopIfInterrupted(signal: AbortSignal): Promise<void> {
  // The first turn may end before the event loop has polled for signals.
  await nextTurn();
  await nextTurn();
  signal.throwIfAborted();
}

/** @throws Interrupted */
export async function runInterruptibly<T>(steps: Steps<T>, signal: AbortSignal): Promise<T> {
  using _steps = steps;
  for (;;) {
    signal.throwIfAborted();
    const step = steps.next();
    if (step.done) return step.value;
    await yieldIfBusy();
  }
}
