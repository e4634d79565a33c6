import { lstatSync, readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import type { RepositoryFiles } from '@colonnade/policies';
import type { ProgramResult } from '@colonnade/service-kit/subprocess';
import { usageError } from '../errors.ts';
import { type GitFolder, listCommittedFiles, readCommittedFiles, runGit, splitOnNul } from '../git.ts';

/** Caps git's output, because every file under techniques/ is read into memory. */
const MAX_GIT_OUTPUT_MIB = 1024;

/**
 * Reads the files under techniques/ from the last commit.
 * @throws ColonnadeError `misconfigured`
 */
export async function readCommittedTechniques(repository: string): Promise<RepositoryFiles> {
  const gitFolder = toGitFolder(repository);
  if ((await runGit(gitFolder, ['rev-list', '--all', '-n1'])).length === 0)
    throw usageError(`${repository} has no commit yet: commit your techniques first`);
  const files = new Map<string, Buffer | 'link'>();
  const entries = await listCommittedFiles(gitFolder, 'HEAD', 'techniques');
  for (const entry of entries) if (!entry.isRegularFile) files.set(entry.path, 'link');
  const regularFiles = entries.filter(({ isRegularFile }) => isRegularFile);
  for (const [i, content] of (await readCommittedFiles(gitFolder, regularFiles)).entries())
    files.set(regularFiles[i]?.path ?? '', content);
  return files;
}

/** Whether any commit so far has had a technique. */
export async function hasHadTechniques(repository: string): Promise<boolean> {
  const args = ['rev-list', '-n1', 'HEAD', '--', 'techniques/*/technique.yaml'];
  return (await runGit(toGitFolder(repository), args)).length > 0;
}

/**
 * Reads the files under techniques/ from disk, skipping those that git ignores.
 * @throws ColonnadeError `misconfigured`
 */
export async function readWorkTreeTechniques(repository: string): Promise<RepositoryFiles> {
  const args = ['ls-files', '-zco', '--exclude-standard', '--', 'techniques'];
  return readFiles(repository, splitOnNul(await runGit(toGitFolder(repository), args)));
}

/**
 * Reads a folder's files, keyed by relative path.
 * @throws ColonnadeError `misconfigured`
 */
export function readFolder(folder: string): RepositoryFiles {
  if (!statSync(folder, { throwIfNoEntry: false })?.isDirectory())
    throw usageError(
      `${folder} is not a folder: specify the folder that contains technique.yaml and init.sls`,
    );
  return readFiles(folder, listFolder(folder));
}

/** Lists the relative paths of a folder's files in sorted order, excluding .git. */
export function listFolder(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => !entry.isDirectory())
    .map((entry) => path.relative(folder, path.join(entry.parentPath, entry.name)))
    .filter((file) => !file.split('/').includes('.git'))
    .sort();
}

/** Lists the files under techniques/ that differ from the last commit. A bare repository has none. */
export async function listUncommitted(repository: string): Promise<string[]> {
  const gitFolder = toGitFolder(repository);
  if (String(await runGit(gitFolder, ['rev-parse', '--is-inside-work-tree'])).trim() !== 'true') return [];
  const status = await runGit(gitFolder, ['status', '-z', '-uall', '--no-renames', '--', 'techniques']);
  return splitOnNul(status).map((line) => line.slice(3));
}

/**
 * Creates a repository, unless the folder is already inside one.
 * @throws ColonnadeError `misconfigured`
 */
export async function initRepository(repository: string): Promise<void> {
  const gitFolder = toGitFolder(repository);
  await runGit(gitFolder, ['rev-parse']).catch(() => runGit(gitFolder, ['init', '--quiet']));
}

function readFiles(folder: string, names: readonly string[]): RepositoryFiles {
  const files = new Map<string, Buffer | 'link'>();
  for (const name of names) {
    const file = path.join(folder, name);
    const stats = lstatSync(file, { throwIfNoEntry: false });
    if (stats !== undefined) files.set(name, stats.isFile() ? readFileSync(file) : 'link');
  }
  return files;
}

function toGitFolder(repository: string): GitFolder {
  return {
    path: repository,
    maxOutputBytes: MAX_GIT_OUTPUT_MIB * 2 ** 20,
    createError: (args, failure) => usageError(describeFailure(repository, args, failure)),
  };
}

function describeFailure(
  repository: string,
  args: readonly string[],
  { error, stderr }: ProgramResult,
): string {
  if (error?.code === 'ENOENT') return 'this command needs git: install it';
  if (error?.code === 'ENOBUFS')
    return `${repository}: the techniques are larger than ${MAX_GIT_OUTPUT_MIB} MiB`;
  return `${repository}: git ${args[0]} failed: ${error?.code ?? stderr.trim()}`;
}
