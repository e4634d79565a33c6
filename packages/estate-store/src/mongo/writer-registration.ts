import { startJob } from '@colonnade/service-kit/jobs';
import { type ClientSession, UUID } from 'mongodb';
import type { Connection } from './connection.ts';
import { ignoreServerError } from './errors.ts';

/**
 * A process that is killed during a transaction leaves it open. The server aborts it after a minute
 * (`transactionLifetimeLimitSeconds`), but until then its documents, including the clock, stay locked. So every writer
 * registers its session, and a writer that is blocked for too long kills the other sessions. A writer that is still
 * running simply retries. A writer protects a long transaction by renewing a marker while it runs.
 */

const RENEW_AFTER_MS = 60 * 60 * 1000;
/** How long a long transaction stays protected after its process's last heartbeat. */
const HOLD_TTL_MS = 8000;
const HOLD_RENEW_INTERVAL_MS = 2000;

export type WriterSessionRegistration = {
  /** Registers this session, or refreshes a registration that is getting old. */
  renew(): Promise<void>;
  /** Stops other writers from killing this session's transactions until the result is disposed of. */
  hold(): Promise<AsyncDisposable>;
  /** Kills the transactions of all other writers, except protected long ones. */
  unblock(): Promise<void>;
  remove(): Promise<void>;
};

export function createWriterSessionRegistration(
  { db, tables, limit }: Connection,
  session: ClientSession,
): WriterSessionRegistration {
  const sessionId = toUuid(session.id?.id);
  let renewedAtMs: number | undefined;
  return {
    async renew() {
      if (renewedAtMs !== undefined && performance.now() - renewedAtMs < RENEW_AFTER_MS) return;
      const nowMs = performance.now();
      const options = { upsert: true, ...limit };
      await tables.writers.updateOne({ _id: sessionId }, { $currentDate: { seen_at: true } }, options);
      renewedAtMs = nowMs;
    },
    async hold() {
      const holdFor = async (ms: number) => {
        const change = { $set: { held_until: new Date(Date.now() + ms) }, $currentDate: { seen_at: true } };
        await tables.writers.updateOne({ _id: sessionId }, change as object, { upsert: true, ...limit });
      };
      await holdFor(HOLD_TTL_MS);
      // Errors can be ignored here, because the transaction itself reports an unreachable database.
      return startJob({
        everyMs: HOLD_RENEW_INTERVAL_MS,
        waitsFirst: true,
        run: () => holdFor(HOLD_TTL_MS),
        finish: () => holdFor(0),
      });
    },
    async unblock() {
      const entries = await tables.writers.find({}, { hint: { _id: 1 }, ...limit }).toArray();
      const nowMs = Date.now();
      const others = entries
        .filter(({ held_until: heldUntil }) => heldUntil === undefined || heldUntil.getTime() <= nowMs)
        .map(({ _id }) => toUuid(_id))
        .filter((id) => !id.equals(sessionId));
      // A user may kill their own sessions, and all writers connect as the same user. Where a provider has disabled the
      // command, the write keeps waiting for the other transaction to end.
      if (others.length > 0)
        await db.command({ killSessions: others.map((id) => ({ id })) }).catch(ignoreServerError);
    },
    async remove() {
      await tables.writers.deleteOne({ _id: sessionId }, limit);
    },
  };
}

function toUuid(id: unknown): UUID {
  const bytes = (id as { buffer: Uint8Array }).buffer;
  return new UUID(bytes);
}
