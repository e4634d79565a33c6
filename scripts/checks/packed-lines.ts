import { readFile } from 'node:fs/promises';
import path from 'node:path';

/**
 * An array literal, with up to one level of brackets inside if it is on one line. Otherwise it ends at the first line
 * with the same indentation, because the code is formatted.
 */
const ARRAY_LITERAL = String.raw`\[(?:(?:[^[\]\n]|\[[^[\]\n]*\])*|\n(?:\k<indent> .*\n)*\k<indent>)\]`;
const LINE_START = '^(?<indent> *)(?! )';

// Biome's noUselessSpread finds the spreads too, but it also rejects copying a list that a loop modifies.
const RULES = [
  { pattern: /\.\.\.\(?\{(?: |$)/gmu, advice: 'write these fields without a spread' },
  {
    pattern: new RegExp(String.raw`${LINE_START}.*\.\.\.\(?${ARRAY_LITERAL}(?: as const\))?[,)\]]`, 'gmu'),
    advice: 'write these items without a spread',
  },
  {
    pattern: new RegExp(
      String.raw`${LINE_START}(?:export )?(?:const|let) \[.*\] = (?!.*\.\.\.)${ARRAY_LITERAL}(?:;| as )`,
      'gmu',
    ),
    advice: 'declare these variables separately',
  },
];

/** Finds literals that are spread or destructured on the spot, just to keep the formatter from breaking the line. */
export async function checkPackedLines(root: string, files: readonly string[]): Promise<string[]> {
  const problems: string[] = [];
  for (const file of files.filter((candidate) => /\.(?:tsx?|mjs)$/u.test(candidate))) {
    const text = await readFile(path.join(root, file), 'utf8');
    for (const { pattern, advice } of RULES) {
      for (const { index } of text.matchAll(pattern)) {
        const lineNumber = text.slice(0, index).split('\n').length;
        problems.push(`${file}:${lineNumber}: ${advice}`);
      }
    }
  }
  return problems;
}
