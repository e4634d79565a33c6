// After a failed write, such as on a full disk, nats-server neither stores nor answers the messages of that stream until
// it restarts. The stream's information shows nothing of it, so only those who write can tell.
import type { Vitals } from '@colonnade/contracts';
import type { NatsConnection } from '@nats-io/transport-node';
import { streamOf } from './streams.ts';
import { isTimeout } from './wire-error.ts';

/** A shorter silence may be a budget that was nearly used up. */
const SILENT_MS = 1000;

/** Notes the streams that leave messages of one connection unanswered. */
export function watchAnswers(connection: NatsConnection) {
  const silent = new Map<string | undefined, { sentAtMs: number; session: string }>();
  const session = () => `${connection.info?.server_id} ${connection.info?.client_id}`;
  return {
    async watch<T>(subject: string, storing: Promise<T>): Promise<T> {
      const sentAtMs = Date.now();
      const sentIn = connection.info;
      try {
        const stored = await storing;
        if (silent.size > 0) silent.delete(streamOf(subject));
        return stored;
      } catch (thrown) {
        if (isTimeout(thrown) && Date.now() - sentAtMs >= SILENT_MS)
          silent.set(streamOf(subject), { sentAtMs, session: `${sentIn?.server_id} ${sentIn?.client_id}` });
        throw thrown;
      }
    },
    /** A message that was lost with an earlier connection does not count. */
    list: (): Vitals['unanswered'] =>
      [...silent].flatMap(([stream, one]) =>
        stream !== undefined && one.session === session() ? { stream, sent_at_ms: one.sentAtMs } : [],
      ),
  };
}

/**
 * The streams that have stored nothing since they left a message unanswered. A member of a cluster that cannot write
 * hands its streams over, and shows as a lost copy instead.
 */
export function findUnstored(
  streams: readonly { name: string; copies: number; lastAtMs: number }[],
  vitals: readonly Pick<Vitals, 'unanswered'>[],
): string[] {
  const unanswered = vitals.flatMap((one) => one.unanswered);
  return streams
    .filter(
      ({ name, copies, lastAtMs }) =>
        copies === 1 && unanswered.some(({ stream, sent_at_ms }) => stream === name && sent_at_ms > lastAtMs),
    )
    .map(({ name }) => name);
}
