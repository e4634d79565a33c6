import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';

/** Finds generated files that are out of date. */
export async function checkGeneratedFiles(
  root: string,
  files: Readonly<Record<string, () => string | Promise<string>>>,
): Promise<string[]> {
  const problems: string[] = [];
  for (const [file, render] of Object.entries(files)) {
    const fullPath = path.join(root, file);
    const isFresh = existsSync(fullPath) && readFileSync(fullPath, 'utf8') === (await render());
    if (!isFresh) problems.push(`${file} is stale: run npm run generate`);
  }
  return problems;
}
