import { formatShortList } from '@colonnade/contracts/short-list';
import { describeFieldPath } from '@colonnade/value/outline';
import type { MergeConflict } from './field-merge.ts';

const MAX_PATHS_SHOWN = 3;

const CONFLICT_MESSAGES: Record<MergeConflict['kind'], (paths: string) => string> = {
  value: (paths) => `You both changed ${paths}. Your version wins.`,
  order: (paths) => `You both changed the order of the fields in ${paths}. Your order wins.`,
  deleted: (paths) => `They deleted ${paths}. Saving restores everything that your draft has there.`,
};

/** Explains what saving will do where two changes to the pillar `name` conflict. */
export function describeMergeConflicts(name: string, conflicts: readonly MergeConflict[]): string {
  return [...Map.groupBy(conflicts, ({ kind }) => kind)]
    .map(([kind, group]) => CONFLICT_MESSAGES[kind](formatPaths(name, group)))
    .join(' ');
}

function formatPaths(name: string, conflicts: readonly MergeConflict[]): string {
  const paths = conflicts.map(({ path }) => describeFieldPath([name, ...path]));
  return formatShortList(paths, MAX_PATHS_SHOWN);
}
