// The stored records that the merge reads. Their fields become columns: see `TABLES` in estate-store.
import type { Value } from '@colonnade/value';
import type { TgtType } from '../names.ts';
import type { TaskState } from './task-lifecycle.ts';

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

export type CollectionRecord = {
  id: string;
  name: string;
  parentId: string | undefined;
  /** The owner's user sub. All collections in a tree have the same owner. */
  owner: string;
  /** The membership rule as canonical JSON, if there is one. */
  rule?: string;
  tick: number;
};

export type MasterRecord = {
  /** The logical master id; a failover group shares one. */
  id: string;
  /** The plain environments that the master's minions may request, besides `base`. */
  envs: readonly string[];
  /** The jti of each currently valid token. */
  tokenIds: readonly string[];
  onUnknownMinion: 'register' | 'refuse';
  /**
   * Whether minions get the current pillars, or only those that their hooks accepted. If it is unset, that depends on
   * whether a node-ready hook is installed.
   */
  serve?: 'live' | 'generation';
  tick: number;
};

export type MinionRecord = {
  master: string;
  id: string;
  /**
   * Direct memberships in merge order, so later ones win. Rule-based memberships (also listed in `byRule`) come before
   * explicit ones.
   */
  collections: readonly string[];
  byRule?: readonly string[];
  registeredBy: string;
  tick: number;
};

/** The targets of a task: individual minions, plus the members of these collections and their descendants. */
export type TaskTargets = {
  minions: readonly { master: string; id: string }[];
  collections: readonly string[];
};

export type TaskRecord = TaskTargets & {
  id: string;
  templateId: string;
  state: TaskState;
  createdBy: string;
  updatedBy: string;
  /** Milliseconds since the epoch. */
  createdAtMs: number;
  updatedAtMs: number;
  /**
   * After this time no minion gets the task's pillars, whatever its state. If undefined, they are served until the task
   * ends.
   */
  expiresAtMs: number | undefined;
  /** When the task reached an end state. */
  endedAtMs: number | undefined;
  /** The token that the task's minions get, if any, serialized by pillar-api. */
  delivery?: string;
  tick: number;
};

export type InventoryRecord = {
  master: string;
  /** The minion's id. */
  id: string;
  facts: Value;
  receivedBy: string;
  /** Milliseconds since the epoch. */
  receivedAtMs: number;
  /** True if the minion is registered with the master, false while it is waiting to be accepted. */
  accepted: boolean;
  /** The tick at which the inventory was last received or accepted. */
  tick: number;
};
