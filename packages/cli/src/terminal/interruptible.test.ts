import assert from 'node:assert/strict';
import { stat } from 'node:fs/promises';
import { type TestContext, test } from 'node:test';
import { runInterruptibly, stopIfInterrupted } from './interruptible.ts';

/** Sends this process a real signal, whose handler has not run yet on return. */
function interrupt(t: TestContext): AbortSignal {
  const controller = new AbortController();
  const stop = () => controller.abort();
  process.on('SIGWINCH', stop);
  t.after(() => process.off('SIGWINCH', stop));
  process.kill(process.pid, 'SIGWINCH');
  return controller.signal;
}

test('a signal stops endless synchronous steps, which then clean up', async (t) => {
  let isCleanedUp = false;
  function* spin() {
    try {
      for (;;) yield;
    } finally {
      isCleanedUp = true;
    }
  }
  await assert.rejects(runInterruptibly(spin(), interrupt(t)), { name: 'AbortError' });
  assert.ok(isCleanedUp);
});

test('a signal that came during an I/O callback is noticed', async (t) => {
  await stat(import.meta.filename);
  await assert.rejects(stopIfInterrupted(interrupt(t)), { name: 'AbortError' });
});
