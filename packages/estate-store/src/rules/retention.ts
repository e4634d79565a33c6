import { ColonnadeError } from '@colonnade/contracts/basics';
import type { RetentionPolicy } from '../port-history.ts';
import type { VersionOp } from '../records/pillars.ts';

/**
 * The maximum number of pillars scanned and versions removed in one trim batch. Both limits keep transactions short.
 */
export const MAX_TRIM_PILLARS = 100;
export const MAX_TRIM_VERSIONS = 200;

/** The versions of one pillar that determine where its history is cut. */
export type TrimBoundaryVersions = {
  newest: { tick: number; op: VersionOp };
  /** The tick of the newest version that falls outside the `keep` limit. */
  beyondKeep: number | undefined;
  /**
   * The tick of the newest version written before the cutoff time. All older versions were replaced before that time.
   */
  beforeTime: number | undefined;
};

/**
 * Returns the tick up to which versions are removed. The newest version is kept unless it is a deletion that is old
 * enough. In that case `removesAll` is true, and the pillar's entire history is removed.
 */
export function computeTrimCutoff({ newest, beyondKeep, beforeTime }: TrimBoundaryVersions): {
  upTo: number;
  removesAll: boolean;
} {
  if (newest.op === 'delete' && beforeTime === newest.tick) return { upTo: newest.tick, removesAll: true };
  const upTo = Math.max(beyondKeep ?? 0, beforeTime === undefined ? 0 : beforeTime - 1);
  return { upTo: Math.min(upTo, newest.tick - 1), removesAll: false };
}

/** @throws ColonnadeError bad_request */
export function checkRetentionPolicy({ keep, beforeMs }: RetentionPolicy): void {
  const isCount = keep === undefined || (Number.isSafeInteger(keep) && keep >= 1);
  const isTime = beforeMs === undefined || Number.isSafeInteger(beforeMs);
  if (isCount && isTime) return;
  throw new ColonnadeError(
    'bad_request',
    'a retention policy must keep at least one version, and its cutoff must be in whole milliseconds',
  );
}
