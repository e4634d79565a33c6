import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { findClosestName } from '@colonnade/contracts/closest';
import { HOOK_EVENT_NAMES } from './hook-events.ts';
import { hasIgnoredSuffix, type ListingConfig, listHooks } from './list-hooks.ts';

/** A hook that never runs. `file` is relative to the hooks' folder, and `meant` is the event with the closest name. */
export type MisplacedHook = { file: string; meant: string };

/**
 * Finds the hooks in folders whose names look like a misspelled event. Other folders, such as `lib`, may hold scripts
 * that hooks share. A folder that cannot be read is left out, because no event depends on it.
 */
export async function findMisplacedHooks(hooksDir: string, config: ListingConfig): Promise<MisplacedHook[]> {
  const searches = (await readdir(hooksDir).catch(() => [])).sort().map(async (folder) => {
    // One word, such as `tls`, would match as an abbreviation.
    const isCandidate = /^[^.].*[-_]/u.test(folder) && !hasIgnoredSuffix(folder, config.ignoredSuffixes);
    if (!isCandidate || HOOK_EVENT_NAMES.some((event) => event === folder)) return [];
    const meant = findClosestName(folder, HOOK_EVENT_NAMES);
    if (meant === undefined) return [];
    const { hooks } = await listHooks(path.join(hooksDir, folder), config).catch(() => ({
      hooks: [],
    }));
    return hooks.map(({ name }) => ({ file: `${folder}/${name}`, meant }));
  });
  return (await Promise.all(searches)).flat();
}
