// Asks git which code the tests are running on. The results file is not part of that code.
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { parseResults, RESULTS_FILE, type RecordedResult, type RecordedResults } from './results.ts';

export type CodeRevision = Pick<RecordedResult, 'version' | 'commit' | 'uncommitted'>;

async function git(root: string, ...args: string[]): Promise<string> {
  // Without optional locks, git never gets in the way of someone who commits during a run.
  const options = { cwd: root, maxBuffer: 64 * 1024 * 1024 };
  return (await promisify(execFile)('git', ['--no-optional-locks', ...args], options)).stdout;
}

export async function readVersion(root: string): Promise<string> {
  return JSON.parse(await readFile(path.join(root, 'package.json'), 'utf8')).version;
}

/** @throws Error if this is not a git checkout */
export async function readCodeRevision(root: string): Promise<CodeRevision> {
  const commit = (await git(root, 'rev-parse', '--short=12', 'HEAD')).trim();
  return { version: await readVersion(root), commit, uncommitted: await digestChanges(root, commit) };
}

/**
 * Lists the files that differ from a commit, including new ones that git doesn't track yet.
 * @throws Error if the repository has no such commit
 */
export async function listChangedFiles(root: string, commit: string): Promise<string[]> {
  const lists = await Promise.all([
    git(root, 'diff', '--name-only', '--no-renames', '-z', '--end-of-options', commit, '--'),
    git(root, 'ls-files', '--others', '--exclude-standard', '-z'),
  ]);
  const files = lists.join('').split('\0');
  return files.filter((file) => file !== '' && !file.startsWith(RESULTS_FILE)).sort();
}

/** Returns a digest of how the checkout differs from a commit, or undefined if it doesn't. */
export async function digestChanges(root: string, commit: string): Promise<string | undefined> {
  const files = await listChangedFiles(root, commit);
  if (files.length === 0) return undefined;
  const hash = createHash('sha256');
  for (const file of files) {
    hash.update(`\0${file}\0`).update(await readFile(path.join(root, file)).catch(() => 'deleted'));
  }
  return hash.digest('hex').slice(0, 12);
}

/** Returns the results in the last commit, which stay the same while a run records new ones. */
export async function readCommittedResults(root: string): Promise<RecordedResults> {
  return parseResults(await git(root, 'show', `HEAD:${RESULTS_FILE}`).catch(() => ''));
}
