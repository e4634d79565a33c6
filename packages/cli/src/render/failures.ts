import { closest } from '@colonnade/contracts/closest';

/** A minion whose pillar doesn't merge. */
export type Failure = { id: string; why: string };

export const MOST_SHOWN = 100;
const NAMED = 5;

/** Returns one line for each cause. */
export function describeFailures(failed: readonly Failure[]): string[] {
  return [...Map.groupBy(failed, ({ why }) => why)]
    .slice(0, MOST_SHOWN)
    .map(([why, some]) => `${nameSome(some.map(({ id }) => id))}: ${why}`);
}

export function nameSome(names: readonly string[]): string {
  const some = names.slice(0, NAMED).join(', ');
  return names.length > NAMED ? `${some} and ${names.length - NAMED} more` : some;
}

/** Ends a sentence about an unknown name, with a suggestion if a known name is close. */
export function suggest(name: string, known: readonly string[]): string {
  const near = closest(name, known);
  return near === undefined ? '.' : `; did you mean ${near}?`;
}
