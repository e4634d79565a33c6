import type { ProgramResult } from '@colonnade/service-kit/subprocess';
import { usageErrorWithoutHelp } from '../errors.ts';
import { type GitFolder, runGit, splitOnNul, tryGit } from '../git.ts';

/** Limits git's output. A commit's files can be as large as a plan, plus their comments. */
const MAX_OUTPUT_BYTES = 512 * 1024 * 1024;

export function toEstateGitFolder(folder: string): GitFolder {
  return {
    path: folder,
    maxOutputBytes: MAX_OUTPUT_BYTES,
    createError: (args, failure) => usageErrorWithoutHelp(describeFailure(folder, args, failure)),
  };
}

function describeFailure(
  folder: string,
  args: readonly string[],
  { error, signal, stderr }: ProgramResult,
): string {
  if (error?.code === 'ENOENT') return 'this needs git, which is not on the PATH';
  if (error) return `git failed: ${error.message}`;
  if (signal) return `git failed: Command failed: git -C ${folder} ${args.join(' ')}\n${stderr}`;
  return `git cannot read ${folder}: ${stderr.trim().split('\n')[0]}`;
}

/**
 * Reads the checked-out commit.
 * @throws ColonnadeError `misconfigured` outside a git repository, or before the first commit
 */
export async function readHead(folder: string): Promise<{ commit: string; subject: string }> {
  const output = await runGit(toEstateGitFolder(folder), [
    'log',
    '-1',
    '--no-show-signature',
    '--format=%H%x00%s%x00',
  ]);
  const [commit = '', subject = ''] = splitOnNul(output);
  return { commit, subject };
}

/** Returns undefined if either commit is missing from the clone. A commit counts as its own ancestor. */
export async function isAncestor(
  folder: string,
  earlier: string,
  later: string,
): Promise<boolean | undefined> {
  const { exitCode } = await tryGit(toEstateGitFolder(folder), [
    'merge-base',
    '--is-ancestor',
    earlier,
    later,
  ]);
  return exitCode > 1 ? undefined : exitCode === 0;
}

/**
 * Lists the files under a folder that are untracked or differ from a commit. Returns undefined if git cannot compare
 * them.
 */
export async function findChangedFiles(folder: string, commit: string): Promise<string[] | undefined> {
  const changed = await tryGit(toEstateGitFolder(folder), [
    'diff',
    '--name-only',
    '--no-renames',
    '--relative',
    '-z',
    commit,
    '--',
    '.',
  ]);
  if (changed.exitCode !== 0) return undefined;
  const untracked = await runGit(toEstateGitFolder(folder), ['ls-files', '--others', '-z']);
  return [...splitOnNul(changed.stdout), ...splitOnNul(untracked)];
}
