import { readFile } from 'node:fs/promises';
import path from 'node:path';

// Biome's noUselessSpread finds these too, but it also rejects copying a list that a loop modifies.
const SPREAD_LITERAL = /\.\.\.\(?\{(?: |$)/u;

/** Finds object literals that are spread into another object just to keep the formatter from breaking the line. */
export async function checkPackedLines(root: string, files: readonly string[]): Promise<string[]> {
  const problems: string[] = [];
  for (const file of files.filter((candidate) => /\.(?:tsx?|mjs)$/u.test(candidate))) {
    const lines = (await readFile(path.join(root, file), 'utf8')).split('\n');
    for (const [index, line] of lines.entries()) {
      if (SPREAD_LITERAL.test(line))
        problems.push(`${file}:${index + 1}: write these fields without a spread`);
    }
  }
  return problems;
}
