import type { TgtType } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';

/** The location of a pillar, which is unique. */
export type PillarAddress = { tgtType: TgtType; tgtId: string; pillarenv: string; name: string };

export type PillarRecord = PillarAddress & {
  /** The pillar's stable identity. It is never reused, even if the pillar is deleted and recreated. */
  pid: string;
  /** The plain value, or `{ "$enc": … }` when isSecret. */
  value: Value;
  isSecret: boolean;
  createdBy: string;
  updatedBy: string;
  /** Milliseconds since the epoch. */
  createdAtMs: number;
  updatedAtMs: number;
  /** The tick of the last change. Together with the pid, it forms the ETag. */
  tick: number;
};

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
