import { type Backoff, backoffMs } from '@colonnade/service-kit/backoff';
import { pause } from '@colonnade/service-kit/scheduling';
import type { RunningServer } from './servers/index.ts';
import type { Report } from './servers/tools.ts';

const BACKOFF: Backoff = { firstMs: 500, maxMs: 30_000 };
/** After running this long, a process counts as started well, and its restarts begin with the shortest pause again. */
const SETTLED_MS = 60_000;

/**
 * Restarts a part whenever it ends by itself, after growing pauses, and reports it.
 * Ends with the signal.
 */
export async function keepRunning(
  name: string,
  server: RunningServer,
  report: Report,
  stopped: AbortSignal,
): Promise<void> {
  let restarts = 0;
  while (!stopped.aborted) {
    const since = performance.now();
    const exit = await server.endedByItself();
    if (stopped.aborted) return;
    if (performance.now() - since > SETTLED_MS) restarts = 0;
    report(
      `${name} ended by itself (${exit.signal ?? `exit code ${exit.code}`}); starting it again. Its log: ${server.logFile}`,
    );
    for (;;) {
      restarts += 1;
      await pause(backoffMs(restarts, BACKOFF), stopped);
      if (stopped.aborted) return;
      const fault = await server.restart().catch((error: Error) => error);
      if (!(fault instanceof Error)) break;
      report(`${name} does not start: ${fault.message}`);
    }
    report(`${name} runs again`);
  }
}
