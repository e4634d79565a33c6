import { showPath } from '@colonnade/value/outline';
import type { Clash } from './by-field.ts';

const PATHS_SHOWN = 3;

const SENTENCES: Record<Clash['kind'], (paths: string) => string> = {
  value: (paths) => `You both changed ${paths}. Your version wins.`,
  order: (paths) => `You both changed the order of the fields in ${paths}. Your order wins.`,
  deleted: (paths) => `They deleted ${paths}. Saving restores everything that your draft has there.`,
};

/** Explains what saving will do where two changes to the pillar `name` conflict. */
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
