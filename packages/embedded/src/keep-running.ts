import { type Backoff, backoffMs } from '@colonnade/service-kit/backoff';
import { pause } from '@colonnade/service-kit/scheduling';
import type { RunningServer } from './servers/index.ts';
import type { Report } from './servers/tools.ts';

const BACKOFF: Backoff = { firstMs: 500, maxMs: 30_000 };
/** Once a process has run this long, it counts as stable and its restart backoff is reset. */
const SETTLED_MS = 60_000;

/**
 * Restarts a server with increasing delays whenever it exits unexpectedly, and reports each restart, until `stopped` is
 * aborted.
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
      `${name} exited unexpectedly (${exit.signal ?? `exit code ${exit.code}`}); restarting it. Its log: ${server.logFile}`,
    );
    for (;;) {
      restarts += 1;
      await pause(backoffMs(restarts, BACKOFF), stopped);
      if (stopped.aborted) return;
      const fault = await server.restart().catch((error: Error) => error);
      if (!(fault instanceof Error)) break;
      report(`${name} failed to start: ${fault.message}`);
    }
    report(`${name} is running again`);
  }
}
