import { type ProgramResult, runProgram } from '@colonnade/service-kit/subprocess';
import { usageErrorWithoutHelp } from './errors.ts';

/** A folder in a git repository. The functions here throw what its `createError` returns. */
export type GitFolder = {
  path: string;
  maxOutputBytes: number;
  createError(args: readonly string[], failure: ProgramResult): Error;
};

/** Like `runGit`, but lets the caller interpret the exit code. */
export async function tryGit(
  folder: GitFolder,
  args: readonly string[],
  input = '',
): Promise<ProgramResult & { exitCode: number }> {
  const { path, maxOutputBytes } = folder;
  const result = await runProgram('git', ['-C', path, ...args], { input, maxOutputBytes });
  if (result.exitCode === null) throw folder.createError(args, result);
  return { ...result, exitCode: result.exitCode };
}

export async function runGit(folder: GitFolder, args: readonly string[], input?: string): Promise<Buffer> {
  const result = await tryGit(folder, args, input);
  if (result.exitCode !== 0) throw folder.createError(args, result);
  return result.stdout;
}

export const splitOnNul = (output: Buffer): string[] => String(output).split('\0').slice(0, -1);

export type CommittedFile = { path: string; id: string; isRegularFile: boolean };

/** Lists a commit's entries under a folder. `isRegularFile` is false for links and submodules. */
export async function listCommittedFiles(
  folder: GitFolder,
  commit: string,
  subfolder = '.',
): Promise<CommittedFile[]> {
  return splitOnNul(await runGit(folder, ['ls-tree', '-r', '-z', commit, '--', subfolder])).map((entry) => {
    const [, mode = '', id = '', path = ''] = /^(\d+) \w+ (\w+)\t(.*)$/su.exec(entry) ?? [];
    return { path, id, isRegularFile: mode.startsWith('100') };
  });
}

/** Reads the contents of committed files, in the order given. */
export async function readCommittedFiles(
  folder: GitFolder,
  files: readonly CommittedFile[],
): Promise<Buffer[]> {
  const output = await runGit(
    folder,
    ['cat-file', '--batch=%(objectsize)'],
    files.map(({ id }) => `${id}\n`).join(''),
  );
  let offset = 0;
  return files.map(({ path }) => {
    const start = output.indexOf('\n', offset) + 1;
    const size = Number(output.toString('ascii', offset, start));
    if (Number.isNaN(size))
      throw usageErrorWithoutHelp(`git cannot read ${path}: its content is missing from this clone`);
    offset = start + size + 1;
    return output.subarray(start, start + size);
  });
}
