import { readFile } from 'node:fs/promises';
import path from 'node:path';

const SOURCE = /^(?:packages\/(?!estate-store\/)|services\/)[^/]+\/src\/.*(?<!\.test)\.ts$/u;
/** Matches a call to one of the store's write methods, or a type that requires one. */
const WRITE =
  /\b(?:\w*[sS]tore\s*\.write|stageImport|applyImport|swapSealed)\(|\bPick<\s*EstateStore,[^>]*'write'|\bEstateStore\['write'\]/u;
const CHANGES_ESTATE = /\bkind: '(?:pillar|minion|collection|master)\./u;

/**
 * Only the pipeline and the rewrap may write to the estate, and the rewrap changes no values. `adopt --store` and
 * retention live inside the store's package.
 */
const ALLOWED = ['services/pillar-api/src/pipeline/', 'services/pillar-api/src/secrets/rewrap/'];
/** Writes only to a private copy of a backup, which no pillar-api has opened. */
const BACKUP_WRITER = 'packages/deploy/src/backup/trial-cleanup.ts';
/** These files write tokens, in some cases before the pipeline exists. */
const TOKEN_WRITERS = 'services/pillar-api/src/identity/';

/**
 * Finds files that could write pillars, minions, collections or masters without going through the pipeline's checks.
 */
export async function checkEstateWrites(root: string, files: readonly string[]): Promise<string[]> {
  const problems: string[] = [];
  for (const file of files) {
    if (!SOURCE.test(file) || file === BACKUP_WRITER || ALLOWED.some((prefix) => file.startsWith(prefix)))
      continue;
    const text = await readFile(path.join(root, file), 'utf8');
    if (WRITE.test(text) && (!file.startsWith(TOKEN_WRITERS) || CHANGES_ESTATE.test(text)))
      problems.push(`${file}: writes to the store directly; use estate.submit()`);
  }
  return problems;
}
