import { JetStreamApiCodes, JetStreamApiError } from '@nats-io/jetstream';

const CODES: ReadonlySet<number> = new Set([
  JetStreamApiCodes.StreamNotFound,
  JetStreamApiCodes.ConsumerNotFound,
  JetStreamApiCodes.NoMessageFound,
]);

/**
 * Whether the server reported a missing stream, consumer or message. Other failures (permissions, a timeout, JetStream
 * still starting) must not count, or the caller would try to recreate something that exists.
 */
export function isNotFound(thrown: unknown): boolean {
  return thrown instanceof JetStreamApiError && CODES.has(thrown.code);
}

/** A `catch` handler that turns "not found" into undefined and rethrows everything else. */
export function undefinedIfNotFound(thrown: unknown): undefined {
  if (!isNotFound(thrown)) throw thrown;
}
