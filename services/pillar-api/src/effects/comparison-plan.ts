import type { EstateView } from '@colonnade/estate-store';
import { type EstateDiff, filterSharedScopes } from './estate-diff.ts';
import type { EffectsOptions, EffectsWatcher, ProblemSearchOptions } from './options.ts';
import type { SchemaChange } from './read-schemas.ts';
import { findReachableNames, GRAINS_TARGET, type ReferenceGraph } from './reference-graph.ts';
import type { EffectsViewer } from './viewer.ts';

export type ComparisonRequest = {
  view: EstateView;
  change: EstateDiff;
  graphs: readonly ReferenceGraph[];
  options: EffectsOptions & ProblemSearchOptions;
  schemaChange: SchemaChange;
  watcher: EffectsWatcher | undefined;
  viewer: EffectsViewer | undefined;
};

export type ComparisonPlan = ComparisonRequest & {
  /** The names to compare. */
  names: ReadonlySet<string>;
  /** Skips comparing values. */
  onlyBroken: boolean;
  findsMemberships: boolean;
  /** The scopes whose pillars or schemas change. */
  changed: ReadonlySet<string>;
  /** The changed scopes that minions share. */
  changedShared: readonly string[];
};

/** @returns undefined if there is nothing to compare */
export function planComparison(request: ComparisonRequest): ComparisonPlan | undefined {
  const { change, graphs, options, schemaChange, watcher, viewer } = request;
  const { firstBroken = false, againstEmpty = false, onlyViolations = false } = options;
  const onlyBroken = watcher === undefined && (firstBroken || againstEmpty || onlyViolations);
  const changesEnvs = change.envMasters.length > 0 || new Set(change.getMasters('')).size > 1;
  const namesWithEnvs = changesEnvs ? graphs.flatMap(({ envValues }) => [...envValues.keys()]) : [];
  // A search lists all of its minions' names, so any other referrer belongs to other minions.
  const affected = [
    ...(againstEmpty
      ? change.names
      : findReachableNames(graphs, 'referrers', [...change.names, ...namesWithEnvs])),
    ...schemaChange.moved,
  ];
  const canBreak = (name: string) =>
    schemaChange.names.has(name) || (!onlyViolations && graphs.some(({ targets }) => targets.has(name)));
  const names = new Set(affected.filter((name) => name !== GRAINS_TARGET && (!onlyBroken || canBreak(name))));
  const findsMemberships = !onlyBroken && !againstEmpty && (change.movesScopes || change.minions[1].size > 0);
  // A team mustn't learn whether any pillar refers to a grain.
  const countsGrains = viewer !== undefined && !onlyBroken && change.grains.size > 0;
  if (names.size === 0 && !findsMemberships && !countsGrains) return undefined;

  const { removed, added } = change.pillars;
  const changed = new Set(
    [...removed, ...added].map(({ pillarenv }) => pillarenv).concat(schemaChange.changed),
  );
  const changedShared = filterSharedScopes(change.fleets, changed);
  return { ...request, names, onlyBroken, findsMemberships, changed, changedShared };
}
