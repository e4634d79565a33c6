import { readFile } from 'node:fs/promises';
import path from 'node:path';

/** Matches folders that exist only on one person's machine: home, working and temporary directories. */
const machinePath =
  /(?<![\w.~-])(?:\/(?:home|Users)\/[\w.-]+|\/(?:root|work|workspace|tmp|private\/var)\/[\w.-]+|[A-Z]:\\Users\\)/g;

/** Finds machine-specific paths in all files except binary ones. */
export async function checkMachinePaths(root: string, files: readonly string[]): Promise<string[]> {
  const problems: string[] = [];
  for (const file of files) {
    const text = await readFile(path.join(root, file), 'utf8');
    if (text.includes('\0')) continue;
    for (const [index, line] of text.split('\n').entries()) {
      for (const [match] of line.matchAll(machinePath)) problems.push(`${file}:${index + 1}: ${match}`);
    }
  }
  return problems;
}
