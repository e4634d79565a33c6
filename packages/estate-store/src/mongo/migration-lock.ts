import { holdLease, type LeaseStore } from '@colonnade/service-kit/jobs';
import type { Connection } from './connection.ts';
import { acquireLease, releaseLease } from './leases.ts';

export const MIGRATION_LOCK = 'colonnade:migration';

const LOCK_TTL_MS = 30_000;

/**
 * Takes the lock for creating, migrating, filling or adopting an estate. The work continues if the lock expires,
 * because every step is safe to repeat.
 * @returns undefined while another process holds the lock
 */
export async function acquireMigrationLock({
  tables,
  limit,
}: Connection): Promise<AsyncDisposable | undefined> {
  const store: LeaseStore = {
    acquireLease: (name, holder, ttlMs) => acquireLease(tables.leases, limit, { name, holder, ttlMs }),
    releaseLease: (name, holder) => releaseLease(tables.leases, limit, { name, holder }),
  };
  return await holdLease({ store, name: MIGRATION_LOCK, ttlMs: LOCK_TTL_MS });
}
