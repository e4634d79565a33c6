import type { StoredLease } from '../records/bookkeeping.ts';
import { checkFence, checkTtl } from '../rules/lease.ts';
import type { Db } from './connection.ts';
import type { WriterJobs } from './protocol.ts';

type LeaseRow = { holder: string; fence: number; expires_at_ms: number };

/**
 * Takes or renews a lease. A holder that renews in time keeps its fence. Taking an expired lease gives a higher fence,
 * even to the same holder.
 */
export function acquireLease(
  db: Db,
  request: WriterJobs['acquireLease']['ask'],
  nowMs: number,
): StoredLease | undefined {
  const { name, holder, ttlMs } = request;
  checkTtl(ttlMs);
  const row = db.get<LeaseRow>('SELECT holder, fence, expires_at_ms FROM leases WHERE name = ?', name);
  const isAlive = row !== undefined && row.expires_at_ms > nowMs;
  if (isAlive && row.holder !== holder) {
    // Cap the expiry, so that nobody waits longer than one TTL after the system clock is set back.
    if (row.expires_at_ms > nowMs + ttlMs)
      db.run('UPDATE leases SET expires_at_ms = ? WHERE name = ?', nowMs + ttlMs, name);
    return undefined;
  }
  const fence = isAlive ? row.fence : (row?.fence ?? 0) + 1;
  const expiresAtMs = nowMs + ttlMs;
  db.run('INSERT OR REPLACE INTO leases VALUES (?, ?, ?, ?)', name, holder, fence, expiresAtMs);
  return { name, holder, fence, expiresAtMs };
}

/** Makes the lease available immediately. The row is kept because its fence must never decrease. */
export function releaseLease(db: Db, { name, holder }: WriterJobs['releaseLease']['ask']): void {
  db.run('UPDATE leases SET expires_at_ms = 0 WHERE name = ? AND holder = ?', name, holder);
}

/** @throws ColonnadeError `conflict` if the fence is outdated, in which case nothing is dropped */
export function dropOutbox(db: Db, { tick, index, lease, fence }: WriterJobs['dropOutbox']['ask']): void {
  const row = db.get<{ fence: number }>('SELECT fence FROM leases WHERE name = ?', lease);
  checkFence(row?.fence === fence);
  db.run('DELETE FROM outbox WHERE (tick, idx) <= (?, ?)', tick, index);
}
