import { JetStreamApiCodes, JetStreamApiError } from '@nats-io/jetstream';

const CODES: ReadonlySet<number> = new Set([
  JetStreamApiCodes.StreamNotFound,
  JetStreamApiCodes.ConsumerNotFound,
  JetStreamApiCodes.NoMessageFound,
]);

/**
 * Whether the server said that a stream, a consumer or a message does not exist. Other failures (no rights, a timeout,
 * JetStream still starting) must not count, or the caller would create again what exists.
 */
export function isNotFound(thrown: unknown): boolean {
  return thrown instanceof JetStreamApiError && CODES.has(thrown.code);
}

/** For `catch`: what is not there is undefined, anything else is thrown on. */
export function undefinedIfNotFound(thrown: unknown): undefined {
  if (!isNotFound(thrown)) throw thrown;
}
