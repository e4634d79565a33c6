import { findClosestName } from '@colonnade/contracts/closest';
import { formatShortList } from '@colonnade/contracts/short-list';

/** A minion whose pillar doesn't merge. */
export type MergeFailure = { id: string; why: string };

export const MAX_PROBLEMS_SHOWN = 100;
const MAX_NAMES_LISTED = 5;

/** Returns one line for each cause. */
export function describeMergeFailures(failures: readonly MergeFailure[]): string[] {
  return [...Map.groupBy(failures, ({ why }) => why)]
    .slice(0, MAX_PROBLEMS_SHOWN)
    .map(([reason, group]) => `${formatNameList(group.map(({ id }) => id))}: ${reason}`);
}

export function formatNameList(names: readonly string[]): string {
  return formatShortList(names, MAX_NAMES_LISTED);
}

/** Ends a sentence about an unknown name, with a suggestion if a known name is close. */
export function formatDidYouMean(name: string, knownNames: readonly string[]): string {
  const suggestion = findClosestName(name, knownNames);
  return suggestion === undefined ? '.' : `; did you mean ${suggestion}?`;
}
