import type { TgtType } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';

/** Where a pillar stands. No two have the same. */
export type PillarPlace = { tgtType: TgtType; tgtId: string; pillarenv: string; name: string };

export type PillarRecord = PillarPlace & {
  /** Stable identity of a pillar; never reused, also not when the pillar is made again. */
  pid: string;
  /** The plain value, or `{ "$enc": … }` when isSecret. */
  value: Value;
  isSecret: boolean;
  createdBy: string;
  updatedBy: string;
  /** Milliseconds since the epoch. */
  createdAtMs: number;
  updatedAtMs: number;
  /** Tick of the last change: with the pid it makes the ETag. */
  tick: number;
};

/** `move`: another name, target or both. `restore`: what an earlier version says, also of a pillar that was deleted. */
export type VersionOp = 'create' | 'update' | 'delete' | 'move' | 'restore';

/** A purged version keeps everything but its value, which is null. */
export type PillarVersion = PillarRecord & { op: VersionOp; purged: boolean };

/** A version without its value. */
export type VersionMark = Pick<
  PillarVersion,
  'pid' | 'tick' | 'op' | 'purged' | 'tgtType' | 'tgtId' | 'pillarenv' | 'name' | 'isSecret' | 'updatedAtMs'
>;

/** The newest deletion whose pillar is forgotten whole: before it a scope may have held what nobody knows of. */
export type HistoryFloor = { tick: number; atMs: number };
