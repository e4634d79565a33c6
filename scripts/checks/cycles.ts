import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { listRelativeImports } from './relative-imports.ts';

/** The source files of a package or service must have no import cycles, even type-only ones. */
const SOURCE = /^(?:packages|services)\/[^/]+\/(?:src|app)\/.*(?<!\.test)\.tsx?$/u;

/** Returns one line for each import cycle. */
export async function checkCycles(root: string, files: readonly string[]): Promise<string[]> {
  const imports = new Map<string, Set<string>>();
  for (const file of files.filter((candidate) => SOURCE.test(candidate))) {
    imports.set(file, new Set(listRelativeImports(file, await readFile(path.join(root, file), 'utf8'))));
  }
  const cycles: string[] = [];
  const finished = new Set<string>();
  const visit = (file: string, trail: readonly string[]): void => {
    if (trail.includes(file)) cycles.push([...trail.slice(trail.indexOf(file)), file].join(' -> '));
    else if (!finished.has(file)) {
      for (const next of imports.get(file) ?? []) visit(next, [...trail, file]);
      finished.add(file);
    }
  };
  for (const file of imports.keys()) visit(file, []);
  return cycles;
}
