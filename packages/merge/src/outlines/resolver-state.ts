import type { PillarRecord } from '@colonnade/contracts/records';
import type { Value, ValueObject } from '@colonnade/value';
import type { LayeredPillarKey } from '../layers.ts';
import type { ResolvedNode } from './resolved-node.ts';
import type { MarkerProblem } from './unresolvable.ts';

/** The values of `colonnade:minion`, `colonnade:host` and `colonnade:master`. */
export type MinionNameFacts = { minion: string; host: string; master: string };

export function buildMinionNameFacts(master: string, minion: string): MinionNameFacts {
  return { minion, host: minion.split('.', 1)[0] ?? minion, master };
}

export type ResolveOptions = {
  facts: MinionNameFacts;
  /**
   * The result of `getInventoryGrains`, or `supposed` to assume that every grain exists and resolves to its own
   * placeholder text.
   */
  grains?: ValueObject | 'supposed' | undefined;
  /** Resolves each grain that `grains` lacks to its placeholder text. */
  assumeGrains?: boolean;
  /** The plaintext of each needed record that holds secrets. Without it, secrets become stand-ins. */
  plaintexts?: ReadonlyMap<PillarRecord, Value> | undefined;
  /** Assumes that per-minion generated values exist instead of reading them. Valid only without `plaintexts`. */
  assumeGenerated?: boolean;
  /** Resolves each stop to its message, so that it counts as a value instead of a problem. */
  showStops?: boolean;
  /** After this many problems, the remaining markers resolve to null. Defaults to 1. */
  maxProblems?: number;
};

/** A node of a merged outline. If any layer of a name is a whole secret, all of its nodes are secret. */
export type MergedOutlineNode = { node: Value; isSecret: boolean; chain: number; isGrain?: boolean };

/** The inputs, caches and running totals of one minion's resolver. */
export type ResolverState = {
  readonly findKey: (name: string) => LayeredPillarKey | undefined;
  readonly options: ResolveOptions;
  readonly facts: MinionNameFacts;
  readonly grains: ValueObject | 'supposed' | null;
  readonly plaintexts: ResolveOptions['plaintexts'];
  readonly maxProblems: number;
  readonly problems: MarkerProblem[];
  /** Keyed by pillar name. */
  readonly merged: Map<string, MergedOutlineNode | undefined>;
  /** The record whose plaintext holds each `!sealed` marker's field. */
  readonly owners: Map<ValueObject, PillarRecord>;
  readonly resolved: Map<Value, ResolvedNode>;
  /** The markers that are being resolved. Meeting one again means a cycle. */
  readonly inProgress: ValueObject[];
  readonly standInsByName: Map<string, ValueObject>;
  /** Bound to this state once, so that resolving a node allocates no callback. */
  readonly resolveMarker: (marker: ValueObject) => ResolvedNode;
  /** The size that references have added to the names resolved so far. */
  addedBytes: number;
  /** The size that references have added to all strings built so far, including intermediate ones. */
  builtBytes: number;
};
