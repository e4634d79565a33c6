import type { PillarRecord } from '@colonnade/contracts/records';

export type { PillarAddress, PillarRecord } from '@colonnade/contracts/records';

/** `move` changes the name, the target or both. `restore` brings back an earlier version, even of a deleted pillar. */
export type VersionOp = 'create' | 'update' | 'delete' | 'move' | 'restore';

/** A purged version keeps everything but its value, which is null. */
export type PillarVersion = PillarRecord & { op: VersionOp; purged: boolean };

/** A version without its value. */
export type VersionMetadata = Pick<
  PillarVersion,
  'pid' | 'tick' | 'op' | 'purged' | 'tgtType' | 'tgtId' | 'pillarenv' | 'name' | 'isSecret' | 'updatedAtMs'
>;

/**
 * The tick and time of the most recent deletion that has been trimmed from the history. A scope's contents before this
 * point are not fully known.
 */
export type HistoryFloor = { tick: number; atMs: number };
