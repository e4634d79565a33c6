// Single values about the estate as a whole. Writing one doesn't advance the clock.
import type { LastSeenDateStore } from '@colonnade/service-kit/date-guard';

export const EXPECTED_SERVICE_PREFIX = 'expected:';

/** A copy keeps only `installation`, `veto-hook`, `extended-master-tokens` and `secrets-ranked-since`. A new incarnation clears the expected services. */
export type MetadataName =
  | 'installation'
  | 'veto-hook'
  | 'secrets-ranked-since'
  | 'extended-master-tokens'
  | 'last-date'
  | 'secret-use-count'
  | 'secret-use-epoch'
  | 'secret-use-refreshed-epoch'
  | `${typeof EXPECTED_SERVICE_PREFIX}${string}`;

export interface MetadataStore {
  readMetadata(name: MetadataName): Promise<string | undefined>;
  /** @param value undefined clears it */
  writeMetadata(name: MetadataName, value: string | undefined): Promise<void>;
}

/** If two processes write at the same moment, either line will do. */
export function createEstateDateStore(store: MetadataStore): LastSeenDateStore {
  return {
    read: () => store.readMetadata('last-date'),
    write: (line) => store.writeMetadata('last-date', line),
  };
}

/** The optional services that should be running. */
type ExpectedServiceStore = {
  has(service: string): Promise<boolean>;
  add(service: string): Promise<void>;
  delete(service: string): Promise<void>;
};

export function createExpectedServiceStore(store: MetadataStore): ExpectedServiceStore {
  const toName = (service: string) => `${EXPECTED_SERVICE_PREFIX}${service}` as const;
  return {
    has: async (service) => (await store.readMetadata(toName(service))) !== undefined,
    add: (service) => store.writeMetadata(toName(service), 'yes'),
    delete: (service) => store.writeMetadata(toName(service), undefined),
  };
}
