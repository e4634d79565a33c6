import { toColonnadeError } from '@colonnade/contracts/basics';
import type { Logger } from '../telemetry.ts';

/**
 * Logs the failure of a job that only collects metrics or cleans up. Outages are skipped, because the readiness check
 * reports them.
 */
export function logUnlessOutage(logger: Pick<Logger, 'warn'>, job: string, error: unknown): void {
  if (!toColonnadeError(error).retryable) logger.warn({ job, err: error }, 'a job failed');
}
