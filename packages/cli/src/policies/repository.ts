import { spawnSync } from 'node:child_process';
import { lstatSync, readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import type { RepositoryFiles } from '@colonnade/policies';
import { usageError } from '../errors.ts';

/** Caps git's output, because every file under techniques/ is read into memory. */
const MAX_GIT_OUTPUT_MIB = 1024;

/**
 * Reads the files under techniques/ from the last commit.
 * @throws ColonnadeError `misconfigured`
 */
export function readCommittedTechniques(repository: string): RepositoryFiles {
  if (runGit(repository, ['rev-list', '--all', '-n1']).length === 0)
    throw usageError(`${repository} has no commit yet: commit your techniques first`);
  const files = new Map<string, Buffer | 'link'>();
  const blobs: { file: string; id: string }[] = [];
  for (const line of listGitEntries(repository, ['ls-tree', '-rz', 'HEAD', '--', 'techniques'])) {
    const [, mode = '', id = '', file = ''] = /^(\d+) \w+ (\w+)\t(.*)$/su.exec(line) ?? [];
    if (mode.startsWith('100')) blobs.push({ file, id });
    else files.set(file, 'link');
  }
  const ids = blobs.map(({ id }) => `${id}\n`).join('');
  const batch = runGit(repository, ['cat-file', '--batch=%(objectsize)'], ids);
  let offset = 0;
  for (const { file } of blobs) {
    const start = batch.indexOf('\n', offset) + 1;
    const end = start + Number(batch.toString('latin1', offset, start));
    files.set(file, batch.subarray(start, end));
    offset = end + 1;
  }
  return files;
}

/**
 * Reads the files under techniques/ from disk, skipping those that git ignores.
 * @throws ColonnadeError `misconfigured`
 */
export function readWorkTreeTechniques(repository: string): RepositoryFiles {
  return readFiles(
    repository,
    listGitEntries(repository, ['ls-files', '-zco', '--exclude-standard', '--', 'techniques']),
  );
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
export function listUncommitted(repository: string): string[] {
  if (runGit(repository, ['rev-parse', '--is-inside-work-tree']).toString().trim() !== 'true') return [];
  return listGitEntries(repository, ['status', '-z', '-uall', '--no-renames', '--', 'techniques']).map(
    (line) => line.slice(3),
  );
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

function listGitEntries(repository: string, args: readonly string[]): string[] {
  return runGit(repository, args).toString().split('\0').slice(0, -1);
}

/** Runs git in a repository, and returns its output. @throws ColonnadeError `misconfigured` with git's own message */
export function runGit(repository: string, args: readonly string[], input = ''): Buffer {
  const result = spawnSync('git', ['-C', repository, ...args], {
    input,
    maxBuffer: MAX_GIT_OUTPUT_MIB * 2 ** 20,
  });
  const code = (result.error as NodeJS.ErrnoException | undefined)?.code;
  if (code === 'ENOENT') throw usageError('this command needs git: install it');
  if (code === 'ENOBUFS')
    throw usageError(`${repository}: the techniques are larger than ${MAX_GIT_OUTPUT_MIB} MiB`);
  if (result.status === 0) return result.stdout;
  throw usageError(`${repository}: git ${args[0]} failed: ${result.stderr?.toString().trim() ?? code}`);
}
