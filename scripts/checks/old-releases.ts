import { readFile } from 'node:fs/promises';
import path from 'node:path';

const SOURCE = /^(?:infra|packages|scripts|services)\/.*\.(?:[cm]?js|tsx?|py|sh|ya?ml)$/u;
const EXEMPT = /\/test\/|\.test\.\w+$|\bmigrations\b|\/handover\.ts$/u;
/** Without one of these words before it, a number with only one dot is probably a fraction. */
const BEFORE_VERSION =
  'releases?|versions?|since|before|up to|older than|Colonnade|CLI|module|audit-sink|crypto-kms|hook-runner|pillar-api|mergers?';

/**
 * Finds source files that name an earlier release of Colonnade. Only migrations and the handover may know one.
 * @param releases the earlier releases, such as `1.2`
 */
export async function checkOldReleases(
  root: string,
  files: readonly string[],
  releases: readonly string[],
): Promise<string[]> {
  const number = `(?:${releases.join('|').replaceAll('.', '\\.')})`;
  const mention = new RegExp(
    `(?<![\\d.=@-]|Salt\\.Box )${number}\\.\\d+(?!\\.?\\d)|\\b(?:${BEFORE_VERSION}) ${number}(?!\\.?\\d)`,
    'iu',
  );
  const problems: string[] = [];
  for (const file of files) {
    if (!SOURCE.test(file) || EXEMPT.test(file)) continue;
    const lines = (await readFile(path.join(root, file), 'utf8')).split('\n');
    for (const [index, line] of lines.entries()) {
      const [found] = mention.exec(line) ?? [];
      if (found)
        problems.push(
          `${file}:${index + 1}: "${found}" names an earlier release. Delete the code for it, or move it to a migration.`,
        );
    }
  }
  return problems;
}
