import type { Value } from '@colonnade/value';
import type { PillarRecord } from './records/pillars.ts';

/** The store's operations on encryption keys: counting their use, and rewrapping values. */

/** A stored encrypted value, with the fields that make up its AAD. */
export type SealedRow = Pick<PillarRecord, 'pid' | 'tgtType' | 'tgtId' | 'pillarenv' | 'name' | 'value'>;

/** The progress of a rewrap. It is stored in the estate so that any process can report or resume it. */
export type RewrapProgress = {
  /** The key, such as `pillars`. */
  key: string;
  /** The key version that the values are being rewrapped with. */
  kid: string;
  by: string;
  /** Milliseconds since the epoch. */
  startedAtMs: number;
  updatedAtMs: number;
  /** Undefined until the rewrap is finished. */
  finishedAtMs: number | undefined;
  /** The number of values rewrapped in this run. `failed` counts those that could not be decrypted. */
  rewrapped: number;
  failed: number;
  /** The number of values under older key versions, counted when the rewrap began and again when it ended. */
  left: number;
};

export interface KeyUsageReads {
  /** Counts the values encrypted with each kid, across pillars, their versions and staged imports. */
  countKeyUse(): Promise<ReadonlyMap<string, number>>;
  /**
   * Lists the values encrypted with this key in a stable order: pillars first, then versions. A page has at most
   * `limit` values and SEALED_PAGE_BYTES, unless a single value is larger.
   */
  listSealed(
    kid: string,
    page: { after: string | undefined; limit: number },
  ): Promise<{ rows: readonly SealedRow[]; next: string | undefined }>;
  /** Returns the kids that new writes may not use. */
  readClosedKids(): Promise<readonly string[]>;
  readRewrap(): Promise<RewrapProgress | undefined>;
}

export interface KeyRotationWrites {
  /**
   * Replaces each value with its rewrapped form, in the pillar and all its versions, wherever it still matches exactly.
   * This does not count as a change to the estate: there is no tick, version or event, and readers keep their caches.
   * @returns the number of swaps that matched a stored value
   */
  swapSealed(swaps: readonly { pid: string; from: Value; to: Value }[]): Promise<number>;
  /**
   * Replaces the list of keys that new writes may not use, effective from this commit.
   * @throws ColonnadeError `conflict` if a newly closed key still encrypts a stored value, in which case nothing
   * changes
   */
  closeKids(kids: readonly string[]): Promise<void>;
  writeRewrap(progress: RewrapProgress): Promise<void>;
}

/** The approximate size limit for one page of `listSealed`. */
export const SEALED_PAGE_BYTES = 1024 * 1024;

export interface KeyRotationStore extends KeyUsageReads, KeyRotationWrites {}
