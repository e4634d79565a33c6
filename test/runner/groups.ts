// Most everyday files take longer to load their modules than to run their tests, so neighbors share a process.
import type { Modules } from './modules.ts';
import { isLong, isSoak } from './select-files.ts';

/** Matches code that changes its process in a way that a later file could notice. */
const CHANGES_PROCESS =
  /\bprocess\.(?:env\.\w+ =\s|chdir\(|emit\(|on(?:ce)?\(|umask\(|kill\(process\.pid)|\bglobalThis\b|\bsyncBuiltinESMExports\(|\.test\.ts';/u;
const NEIGHBORHOOD = /^(?:(?:packages|services)\/[^/]+\/(?:src|test)|test\/[^/]+|scripts)\//u;
/** Keeps a large workspace from occupying one core while the others are idle. */
const MAX_FILES = 40;

/** Divides files into groups that can each run in one process. The same files always give the same groups. */
export function groupFiles(files: readonly string[], modules: Pick<Modules, 'textOf'>): string[][] {
  const isAlone = (file: string) =>
    isLong(file) || isSoak(file) || CHANGES_PROCESS.test(modules.textOf(file));
  const neighbors = Map.groupBy(files, (file) =>
    isAlone(file) ? file : (NEIGHBORHOOD.exec(file)?.[0] ?? file),
  );
  return [...neighbors.values()].flatMap((all) => {
    const count = Math.ceil(all.length / MAX_FILES);
    return [...Map.groupBy(all.toSorted(), (_, index) => Math.floor((index * count) / all.length)).values()];
  });
}
