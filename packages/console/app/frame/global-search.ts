import { isApiErrorWithStatus } from '../api/client.ts';
import { getShortHostname } from '../lib/scopes.ts';
import type { SearchHit } from './search-hit.ts';
import { findPillarsByName, findPillarsByValue } from './search-pillars.ts';
import {
  createListSources,
  findGeneration,
  findMinions,
  findScreens,
  findTasks,
  type SearchSource,
} from './search-records.ts';

const HITS_PER_GROUP = 6;
const HITS_BY_VALUE = 30;
const DEBOUNCE_MS = 100;
const EVENT_DEBOUNCE_MS = 400;

/** A row that offers more of a group that is cut. Choosing it raises the group's limit. */
export type MoreRow = { group: string; limit: number };
export type SearchResult = { rows: (SearchHit | MoreRow)[]; note?: string };
/** The number of hits to show of the groups that the user has expanded. */
export type GroupLimits = Readonly<Record<string, number>>;

/** Creates the search for one opening of the dialog. */
export function createSearch() {
  const lists = createListSources();
  const { collections, ...otherLists } = lists.sources;
  const byName: Record<string, SearchSource> = {
    minions: findMinions,
    collections,
    pillars: findPillarsByName,
    ...otherLists,
    tasks: findTasks,
    generations: findGeneration,
    screens: async ({ text }) => findScreens(text.toLowerCase()),
  };
  return {
    /** Finds records by name or ID, with exact matches first. A query that starts with `=` searches plain values. */
    async findRecords(input: string, limits: GroupLimits, signal: AbortSignal): Promise<SearchResult> {
      if (input === '' || input === '=') return { rows: findScreens(input) };
      await wait(DEBOUNCE_MS, signal);
      const isByValue = input.startsWith('=');
      const text = isByValue ? input.slice(1).trim() : input;
      const rank = (row: SearchHit | MoreRow) => ('name' in row && !isByValue ? rankName(row.name, text) : 0);
      const failures: string[] = [];
      const groups = await Promise.all(
        Object.entries(isByValue ? { pillars: findPillarsByValue } : byName).map(async ([group, find]) => {
          const limit = limits[group] ?? (isByValue ? HITS_BY_VALUE : HITS_PER_GROUP);
          const hits = await find({ text, limit, signal }).catch((error: Error) => {
            // An ID may belong to nothing that the user can see, or to another kind of record.
            if (![403, 404].some((status) => isApiErrorWithStatus(error, status)))
              failures.push(`The search for ${group} failed: ${error.message}.`);
            return [];
          });
          return cutGroup(
            group,
            hits.sort((a, b) => rank(b) - rank(a)),
            limit,
          );
        }),
      );
      const exactness = (row: SearchHit | MoreRow) => Math.max(1, rank(row));
      return { rows: groups.flat().sort((a, b) => exactness(b) - exactness(a)), note: failures[0] };
    },
    /** Events take longer to search, so the other results don't wait for them. */
    async findEvents(text: string, limits: GroupLimits, signal: AbortSignal): Promise<SearchResult> {
      if (text.startsWith('=')) return { rows: [] };
      await wait(EVENT_DEBOUNCE_MS, signal);
      const { hits, isPartial } = await lists.findEvents({ text, signal });
      return {
        rows: cutGroup('events', hits, limits.events ?? HITS_PER_GROUP),
        note: isPartial
          ? 'Only recent events were searched. A service’s page can look further back.'
          : undefined,
      };
    },
  };
}

/** Ranks an exact name above an exact short host name, and that above the start of a name. */
function rankName(name: string, text: string): number {
  const term = text.toLowerCase();
  const lowerName = name.toLowerCase();
  return (
    [lowerName.startsWith(term), getShortHostname(lowerName) === term, lowerName === term].lastIndexOf(true) +
    1
  );
}

function cutGroup(group: string, hits: SearchHit[], limit: number): SearchResult['rows'] {
  return hits.length > limit ? [...hits.slice(0, limit), { group, limit: 5 * limit }] : hits;
}

async function wait(ms: number, signal: AbortSignal): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, ms));
  signal.throwIfAborted();
}
