import { holdLease, type LeaseStore } from '@colonnade/service-kit/jobs';
import type { Connection } from './connection.ts';
import { acquireLease, releaseLease } from './leases.ts';

export const MIGRATION_LOCK = 'colonnade:migration';

const LOCK_MS = 30_000;

/**
 * The lock of the process that creates, migrates, fills or adopts an estate. The work goes on if the lock runs out,
 * because each of its steps may be done twice.
 * @returns undefined while another process holds it
 */
export async function acquireMigrationLock({
  tables,
  limit,
}: Connection): Promise<AsyncDisposable | undefined> {
  const store: LeaseStore = {
    acquireLease: (name, holder, ttlMs) => acquireLease(tables.leases, limit, { name, holder, ttlMs }),
    releaseLease: (name, holder) => releaseLease(tables.leases, limit, { name, holder }),
  };
  return await holdLease({ store, name: MIGRATION_LOCK, ttlMs: LOCK_MS });
}
