// State that is stored in the table of leases, although nobody competes for it. Writing there doesn't advance the
// estate's clock and needs no new right in MongoDB, and a restore clears it. Earlier releases use the same rows.
import { DAY_MS } from '@colonnade/contracts/time';
import type { LastSeenDateStore } from '@colonnade/service-kit/date-guard';
import type { EstateStore } from './port.ts';

type LeaseStore = Pick<EstateStore, 'getLease' | 'acquireLease' | 'releaseLease'>;

const DATE_LEASE = 'last-date';
const EXPECTATION_HOLDER = 'health';
const CENTURY_MS = 100 * 365 * DAY_MS;

/**
 * Keeps the date as the holder of a lease that expires at once. If two processes write at the same moment, either line
 * will do.
 */
export function createEstateDateStore(store: LeaseStore): LastSeenDateStore {
  const read = async (): Promise<string | undefined> => (await store.getLease(DATE_LEASE))?.holder;
  return {
    read,
    async write(line) {
      if (await store.acquireLease(DATE_LEASE, line, 1)) return;
      // The last lease is alive again if the date was set back.
      await store.releaseLease(DATE_LEASE, (await read()) ?? '');
      await store.acquireLease(DATE_LEASE, line, 1);
    },
  };
}

/** The optional services that should be running. */
type ExpectedServiceStore = {
  has(service: string): Promise<boolean>;
  add(service: string): Promise<void>;
  delete(service: string): Promise<void>;
};

/** Keeps each service as a lease that practically never expires. */
export function createExpectedServiceStore(store: LeaseStore): ExpectedServiceStore {
  const toLeaseName = (service: string) => `expect-${service}`;
  return {
    async has(service) {
      const lease = await store.getLease(toLeaseName(service));
      return lease !== undefined && lease.expiresAtMs > Date.now();
    },
    async add(service) {
      await store.acquireLease(toLeaseName(service), EXPECTATION_HOLDER, CENTURY_MS);
    },
    delete: (service) => store.releaseLease(toLeaseName(service), EXPECTATION_HOLDER),
  };
}
