import type { EstateStore } from '@colonnade/estate-store';
import type { LastSeenDateStore } from '@colonnade/service-kit/date-guard';

const LEASE_NAME = 'last-date';

/**
 * Keeps the date as the holder of a lease that expires at once. That doesn't advance the estate's clock, and needs no
 * new right in MongoDB. If two processes write at the same moment, either line will do.
 */
export function createEstateDateStore(
  store: Pick<EstateStore, 'getLease' | 'acquireLease' | 'releaseLease'>,
): LastSeenDateStore {
  const read = async (): Promise<string | undefined> => (await store.getLease(LEASE_NAME))?.holder;
  return {
    read,
    async write(line) {
      if (await store.acquireLease(LEASE_NAME, line, 1)) return;
      // The last lease is alive again if the date was set back.
      await store.releaseLease(LEASE_NAME, (await read()) ?? '');
      await store.acquireLease(LEASE_NAME, line, 1);
    },
  };
}
