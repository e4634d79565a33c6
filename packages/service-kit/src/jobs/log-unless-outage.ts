import { toColonnadeError } from '@colonnade/contracts/basics';
import type { Logger } from '../telemetry.ts';

/** Logs the failure of a job that only measures or tidies up. The readiness reports a server that is away. */
export function logUnlessOutage(logger: Pick<Logger, 'warn'>, job: string, error: unknown): void {
  if (!toColonnadeError(error).retryable) logger.warn({ job, err: error }, 'a job failed');
}
