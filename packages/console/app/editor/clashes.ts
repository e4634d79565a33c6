import { showPath } from '@colonnade/value/outline';
import type { Clash } from './by-field.ts';

const PATHS_SHOWN = 3;

const SENTENCES: Record<Clash['kind'], (paths: string) => string> = {
  value: (paths) => `You both changed ${paths}. Yours wins there.`,
  order: (paths) => `You both changed the order of the fields in ${paths}. Your order wins.`,
  deleted: (paths) => `They deleted ${paths}. Saving brings back all that you have there.`,
};

/** Says what saving does where two changes of the pillar `name` meet. */
export function describeClashes(name: string, clashes: readonly Clash[]): string {
  return [...Map.groupBy(clashes, ({ kind }) => kind)]
    .map(([kind, group]) => SENTENCES[kind](listPaths(name, group)))
    .join(' ');
}

function listPaths(name: string, clashes: readonly Clash[]): string {
  const shown = clashes.slice(0, PATHS_SHOWN).map(({ path }) => showPath([name, ...path]));
  const more = clashes.length - shown.length;
  return `${shown.join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
