// After a failed write, such as on a full disk, nats-server neither stores nor acknowledges that stream's messages
// until it restarts. The stream info does not show this, so only publishers can detect it.
import type { Vitals } from '@colonnade/contracts';
import type { NatsConnection } from '@nats-io/transport-node';
import { findStreamForSubject } from './streams.ts';
import { isTimeout } from './wire-error.ts';

/** Timeouts shorter than this are ignored, because the call may simply have been near the end of its time budget. */
const MIN_TIMEOUT_MS = 1000;

/** Tracks the streams that leave this connection's messages unacknowledged. */
export function createPublishAckTracker(connection: NatsConnection) {
  const unacknowledged = new Map<string | undefined, { sentAtMs: number; session: string }>();
  const getSessionId = () => `${connection.info?.server_id} ${connection.info?.client_id}`;
  return {
    async track<T>(subject: string, pendingWrite: Promise<T>): Promise<T> {
      const sentAtMs = Date.now();
      const startMs = performance.now();
      const serverInfo = connection.info;
      try {
        const stored = await pendingWrite;
        if (unacknowledged.size > 0) unacknowledged.delete(findStreamForSubject(subject));
        return stored;
      } catch (error) {
        if (isTimeout(error) && performance.now() - startMs >= MIN_TIMEOUT_MS)
          unacknowledged.set(findStreamForSubject(subject), {
            sentAtMs,
            session: `${serverInfo?.server_id} ${serverInfo?.client_id}`,
          });
        throw error;
      }
    },
    /** A message that was lost with an earlier connection does not count. */
    list: (): Vitals['unanswered'] =>
      [...unacknowledged].flatMap(([stream, entry]) =>
        stream !== undefined && entry.session === getSessionId()
          ? { stream, sent_at_ms: entry.sentAtMs }
          : [],
      ),
  };
}

/**
 * Finds the streams that have stored nothing since they failed to acknowledge a message. In a cluster, a server that
 * cannot write hands over its streams and is reported as a lost copy instead.
 */
export function findStalledStreams(
  streams: readonly { name: string; copies: number; lastAtMs: number }[],
  vitals: readonly Pick<Vitals, 'unanswered'>[],
): string[] {
  const unanswered = vitals.flatMap((report) => report.unanswered);
  return streams
    .filter(
      ({ name, copies, lastAtMs }) =>
        copies === 1 && unanswered.some(({ stream, sent_at_ms }) => stream === name && sent_at_ms > lastAtMs),
    )
    .map(({ name }) => name);
}
