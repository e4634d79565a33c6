import { execFile } from 'node:child_process';
import { usageErrorWithoutHelp } from '../errors.ts';

/** Limits git's output. A commit's files can be as large as a plan, plus their comments. */
const MAX_OUTPUT_BYTES = 512 * 1024 * 1024;

type GitResult = { code: number; stdout: Buffer; stderr: string };

/** @throws ColonnadeError `misconfigured` if git cannot be run */
function runGit(folder: string, args: readonly string[], input = ''): Promise<GitResult> {
  return new Promise((resolve, reject) => {
    const options = { encoding: 'buffer', maxBuffer: MAX_OUTPUT_BYTES } as const;
    const child = execFile('git', ['-C', folder, ...args], options, (error, stdout, stderr) => {
      const code = error?.code ?? 0;
      if (typeof code === 'number' && !error?.signal)
        resolve({ code, stdout, stderr: String(stderr).trim() });
      else
        reject(
          usageErrorWithoutHelp(
            code === 'ENOENT' ? 'this needs git, which is not on the PATH' : `git failed: ${error?.message}`,
          ),
        );
    });
    // Ignore write errors: most git commands read no input and may already have exited.
    child.stdin?.on('error', () => {}).end(input);
  });
}

/** @throws ColonnadeError `misconfigured` with git's error message */
async function git(folder: string, args: readonly string[], input?: string): Promise<Buffer> {
  const { code, stdout, stderr } = await runGit(folder, args, input);
  if (code === 0) return stdout;
  throw usageErrorWithoutHelp(`git cannot read ${folder}: ${stderr.split('\n')[0]}`);
}

const splitOnNul = (output: Buffer) => String(output).split('\0').slice(0, -1);

/**
 * Reads the checked-out commit.
 * @throws ColonnadeError `misconfigured` outside a git repository, or before the first commit
 */
export async function readHead(folder: string): Promise<{ commit: string; subject: string }> {
  const output = await git(folder, ['log', '-1', '--no-show-signature', '--format=%H%x00%s%x00']);
  const [commit = '', subject = ''] = splitOnNul(output);
  return { commit, subject };
}

/** Returns undefined if either commit is missing from the clone. A commit counts as its own ancestor. */
export async function isAncestor(
  folder: string,
  earlier: string,
  later: string,
): Promise<boolean | undefined> {
  const { code } = await runGit(folder, ['merge-base', '--is-ancestor', earlier, later]);
  return code > 1 ? undefined : code === 0;
}

/**
 * Lists the files under a folder that are untracked or differ from a commit. Returns undefined if git cannot compare
 * them.
 */
export async function findChangedFiles(folder: string, commit: string): Promise<string[] | undefined> {
  const changed = await runGit(folder, [
    'diff',
    '--name-only',
    '--no-renames',
    '--relative',
    '-z',
    commit,
    '--',
    '.',
  ]);
  if (changed.code !== 0) return undefined;
  return [...splitOnNul(changed.stdout), ...splitOnNul(await git(folder, ['ls-files', '--others', '-z']))];
}

export type CommittedFile = { path: string; id: string; isRegularFile: boolean };

/** Lists a commit's entries under a folder. `isRegularFile` is false for links and submodules. */
export async function listCommittedFiles(folder: string, commit: string): Promise<CommittedFile[]> {
  return splitOnNul(await git(folder, ['ls-tree', '-r', '-z', commit, '--', '.'])).map((entry) => {
    const [, mode = '', id = '', path = ''] = /^(\d+) \w+ (\w+)\t(.*)$/su.exec(entry) ?? [];
    return { path, id, isRegularFile: mode.startsWith('100') };
  });
}

/** Reads the contents of committed files, in the order given. */
export async function readCommittedFiles(folder: string, files: readonly CommittedFile[]): Promise<Buffer[]> {
  const output = await git(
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
