import { JetStreamApiCodes, JetStreamApiError } from '@nats-io/jetstream';

const NOT_FOUND_CODES: ReadonlySet<number> = new Set([
  JetStreamApiCodes.StreamNotFound,
  JetStreamApiCodes.ConsumerNotFound,
  JetStreamApiCodes.NoMessageFound,
]);

/**
 * Whether the server reported a missing stream, consumer or message. Other failures (permissions, a timeout, JetStream
 * still starting) must not count, or the caller would try to recreate something that exists.
 */
export function isNotFound(error: unknown): boolean {
  return error instanceof JetStreamApiError && NOT_FOUND_CODES.has(error.code);
}

/** A `catch` handler that turns "not found" into undefined and rethrows everything else. */
export function undefinedIfNotFound(error: unknown): undefined {
  if (!isNotFound(error)) throw error;
}
