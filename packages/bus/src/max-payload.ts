import { ColonnadeError, type ErrorCode, LIMITS } from '@colonnade/contracts';
import { errors, type NatsConnection } from '@nats-io/transport-node';

export const describeMaxPayloadFix = (bytes: number): string =>
  `set max_payload to at least ${bytes} on every server, and on the account if it has its own limit`;

/**
 * Explains an error if its cause is that the server accepts smaller messages than Colonnade sends.
 * @param code writers to streams use `bus_unavailable`, so that they keep the message until the limit is raised
 */
export function toMaxPayloadError(
  { info }: NatsConnection,
  error: unknown,
  label: string,
  code: ErrorCode,
): ColonnadeError | undefined {
  const isOver = [error, (error as Error | undefined)?.cause].some(
    (candidate) =>
      candidate instanceof errors.InvalidArgumentError && candidate.message.includes('max_payload'),
  );
  if (!isOver || info === undefined || info.max_payload >= LIMITS.natsPayloadBytes) return undefined;
  const fix = describeMaxPayloadFix(LIMITS.natsPayloadBytes);
  return new ColonnadeError(
    code,
    `${label} is over NATS's max_payload of ${info.max_payload} bytes: ${fix}`,
    {
      cause: error,
      reason: 'over_max_payload',
    },
  );
}
