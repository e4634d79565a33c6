// Keeps credentials out of git. A `.gitignore` next to them also works in a folder that becomes a repository later.
import { appendFileSync, closeSync, constants, openSync, readFileSync } from 'node:fs';
import path from 'node:path';

export const GITIGNORE_FILE = '.gitignore';

/** git doesn't follow a `.gitignore` that is a link, and in a shared folder, the link could lead anywhere. */
const OPEN_FLAGS = constants.O_RDWR | constants.O_CREAT | constants.O_APPEND | constants.O_NOFOLLOW;
/** A CI job may mount its folder read-only, and a shared folder may have another user's file. */
const TOLERATED_ERRORS = ['EROFS', 'EACCES', 'EPERM', 'ELOOP'];
const IGNORE_ALL_PATTERNS = ['*', '/*'];

/** Adds the patterns that a folder's `.gitignore` lacks, and keeps whatever else it has. */
export function addGitIgnorePatterns(dir: string, patterns: readonly string[]): void {
  try {
    using resources = new DisposableStack();
    const mode = patterns.includes('*') ? 0o600 : 0o644;
    const file = resources.adopt(openSync(path.join(dir, GITIGNORE_FILE), OPEN_FLAGS, mode), closeSync);
    const text = readFileSync(file, 'utf8');
    const lines = text.split(/\r?\n/u);
    if (lines.some((line) => IGNORE_ALL_PATTERNS.includes(line))) return;
    const missing = patterns.filter((pattern) => !lines.includes(pattern));
    if (missing.length > 0) appendFileSync(file, `${lines.at(-1) ? '\n' : ''}${missing.join('\n')}\n`);
  } catch (error) {
    if (!TOLERATED_ERRORS.includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
  }
}

export const keepFolderOutOfGit = (dir: string): void => addGitIgnorePatterns(dir, ['*']);

export function keepFileOutOfGit(file: string): void {
  // A pattern cannot contain a line break.
  const name = path
    .basename(file)
    .replace(/[\\*?[ ]/gu, '\\$&')
    .replace(/[\r\n]/gu, '?');
  addGitIgnorePatterns(path.dirname(file), [`/${name}`]);
}
