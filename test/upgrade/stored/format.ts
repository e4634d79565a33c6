import type { Release, Site } from './site.ts';

type Check = (upgraded: Site) => Promise<void>;
export type AfterWrite = Check | { whileStopped(): Promise<void>; check: Check };

/** Something that a release stores, and the proof that this version still has it. */
export type StoredFormat = {
  name: string;
  /** The first release that could store it. */
  since: Release;
  /**
   * Stores it through the release. It may build on the formats before it.
   * @returns the test that runs after the upgrade
   */
  write(release: Site, resources: AsyncDisposableStack): Promise<AfterWrite>;
  /** Routes whose answers must lose nothing in the upgrade. They are read before any test changes the data. */
  routes?: readonly string[];
};
