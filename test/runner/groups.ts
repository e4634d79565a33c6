// Most everyday files take longer to load their modules than to run their tests, so neighbors share a process.
import type { ModuleGraph } from './module-graph.ts';
import { isLongTestFile, isSoakTestFile } from './select-files.ts';

/** Matches code that changes its process in a way that a later file could notice. */
const CHANGES_PROCESS =
  /\bprocess\.(?:env\.\w+ =\s|chdir\(|emit\(|on(?:ce)?\(|umask\(|kill\(process\.pid)|\bglobalThis\b|\bsyncBuiltinESMExports\(|\.test\.ts';/u;
const NEIGHBORHOOD = /^(?:(?:packages|services)\/[^/]+\/(?:src|test)|test\/[^/]+|scripts)\//u;
/** Keeps a large workspace from occupying one core while the others are idle. */
const MAX_FILES = 40;

/** Divides files into groups that can each run in one process. The same files always give the same groups. */
export function groupFiles(files: readonly string[], modules: Pick<ModuleGraph, 'getSource'>): string[][] {
  const needsOwnProcess = (file: string) =>
    isLongTestFile(file) || isSoakTestFile(file) || CHANGES_PROCESS.test(modules.getSource(file));
  const neighbors = Map.groupBy(files, (file) =>
    needsOwnProcess(file) ? file : (NEIGHBORHOOD.exec(file)?.[0] ?? file),
  );
  return [...neighbors.values()].flatMap((group) => {
    const count = Math.ceil(group.length / MAX_FILES);
    return [
      ...Map.groupBy(group.toSorted(), (_, index) => Math.floor((index * count) / group.length)).values(),
    ];
  });
}
