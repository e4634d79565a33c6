import { type BackoffOptions, computeBackoffMs } from '@colonnade/service-kit/backoff';
import { pause } from '@colonnade/service-kit/scheduling';
import { startLogRotation } from './rotate-log.ts';
import type { RunningServer } from './servers/index.ts';
import type { ReportProgress } from './servers/tools.ts';

const BACKOFF: BackoffOptions = { firstMs: 500, maxMs: 30_000 };
/** Once a process has run this long, it counts as stable and its restart backoff is reset. */
const STABLE_AFTER_MS = 60_000;

/**
 * Restarts a server with increasing delays whenever it exits unexpectedly, and reports each restart, until `stopSignal` is
 * aborted.
 * @param logMib the size at which its log is rotated, if any
 */
export async function keepRunning(
  name: string,
  server: RunningServer,
  report: ReportProgress,
  stopSignal: AbortSignal,
  logMib?: number,
): Promise<void> {
  let restarts = 0;
  while (!stopSignal.aborted) {
    const startedMs = performance.now();
    const rotation = logMib === undefined ? undefined : startLogRotation(server.logFile, logMib, report);
    const exit = await server.waitForUnexpectedExit();
    // A restart looks for the ready line at an offset in the log, so the log must not shrink meanwhile.
    await rotation?.stop();
    if (stopSignal.aborted) return;
    if (performance.now() - startedMs > STABLE_AFTER_MS) restarts = 0;
    report(
      `${name} exited unexpectedly (${exit.signal ?? `exit code ${exit.code}`}); restarting it. Its log: ${server.logFile}`,
    );
    for (;;) {
      restarts += 1;
      await pause(computeBackoffMs(restarts, BACKOFF), stopSignal);
      if (stopSignal.aborted) return;
      const failure = await server.restart().catch((error: Error) => error);
      if (!(failure instanceof Error)) break;
      report(`${name} failed to start: ${failure.message}`);
    }
    report(`${name} is running again`);
  }
}
