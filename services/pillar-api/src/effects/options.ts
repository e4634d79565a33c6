import type { MergeWarning, Rights } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import type { ComparedMinion } from './affected-minions.ts';
import type { PillarComparison } from './compare.ts';
import type { CollectionCoverageLookup } from './coverage.ts';
import type { ValidationDependencies } from './dependencies.ts';
import type { EstateDiff } from './estate-diff.ts';
import type { LayerConverter } from './merging.ts';
import type { SchemaRunner } from './schema-violations.ts';

/** Receives the effects on some of the minions, both as they are shown and as exact rows. */
export type EffectsWatcher = {
  /** Minions that do not exist, but are compared as if they did. They don't count toward the effects. */
  hypotheticalMembers: readonly ComparedMinion[];
  /** Receives the pillars as they are read, before `identify` converts them for the exact rows. */
  prepare(pillars: readonly PillarRecord[]): Promise<void>;
  identify: LayerConverter;
  shouldWatch(member: ComparedMinion): boolean;
  add(
    member: ComparedMinion,
    shownOutcomes: readonly PillarComparison[],
    exactOutcomes: readonly PillarComparison[],
  ): void;
};
export type WatcherFactory = (change: EstateDiff) => EffectsWatcher;

export type EffectsOptions = {
  watch?: WatcherFactory | undefined;
  /**
   * Shows only what these team roles may read, and counts the other minions that may change as withheld. The result
   * can't tell whether the change breaks those. A watcher isn't given them either.
   */
  viewer?: Rights | undefined;
  /**
   * The team that makes the change. Its own schemas are tested only against the merges that it may read, because it
   * could write one that confirms a guess about the others.
   */
  author?: Rights | undefined;
  /** Skips comparing values, and stops once more minions are broken than a message can list. */
  firstBroken?: boolean;
  /** Validates pillars against their schemas. If omitted, schemas are not checked. */
  schemas?: SchemaRunner;
  /** Skips comparing values, and checks only the names that have a schema. */
  onlyViolations?: boolean;
  /** Called with the names that the reported problems depend on. */
  onDependencies?(dependencies: ValidationDependencies): void;
  /** Not called if the change names only a few minions. */
  onCoverage?: ((getCoverage: CollectionCoverageLookup) => void) | undefined;
  /** Called with the written pillars that lose, or that hide a mapping or are hidden by one. */
  onWarnings?: ((warnings: MergeWarning[]) => void) | undefined;
  /** Checks whether any written pillar loses. By default, only new ones in collections with a rule are checked. */
  checksAllPillars?: boolean;
  /** Compares only the minions with these scopes. */
  minionScopes?: readonly string[] | undefined;
  /** The master that those minions move to, which decides whose `MASTER.secrets` ranks lowest after the change. */
  newMaster?: string | undefined;
  signal?: AbortSignal | undefined;
};

/** The options of a search for the problems that the estate already has. */
export type ProblemSearchOptions = {
  /** Compares against an estate without pillars, so that every problem counts as new. */
  againstEmpty?: boolean;
  within?: readonly string[] | undefined;
  /** Called with the scope of each minion that has a broken reference. */
  onBroken?(scope: string): void;
};
