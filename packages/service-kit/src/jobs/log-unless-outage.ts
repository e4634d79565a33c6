import { toColonnadeError } from '@colonnade/contracts/basics';
import type { Logger } from '../telemetry.ts';

/** The `logFailure` of a job that only measures or tidies up. The readiness reports a server that is away. */
export function logUnlessOutage(logger: Pick<Logger, 'warn'>, job: string): (error: unknown) => void {
  return (error) => {
    if (!toColonnadeError(error).retryable) logger.warn({ job, err: error }, 'a job failed');
  };
}
