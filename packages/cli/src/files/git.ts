import { execFile } from 'node:child_process';
import { refusal } from '../errors.ts';

/** The files of one commit may be as large as a plan, and somewhat more for their comments. */
const MOST_BYTES = 512 * 1024 * 1024;

type Ran = { code: number; stdout: Buffer; stderr: string };

/** @throws ColonnadeError `misconfigured` without git */
function runGit(folder: string, args: readonly string[], input = ''): Promise<Ran> {
  return new Promise((resolve, reject) => {
    const options = { encoding: 'buffer', maxBuffer: MOST_BYTES } as const;
    const child = execFile('git', ['-C', folder, ...args], options, (error, stdout, stderr) => {
      const code = error?.code ?? 0;
      if (typeof code === 'number' && !error?.signal)
        resolve({ code, stdout, stderr: String(stderr).trim() });
      else
        reject(
          refusal(
            code === 'ENOENT' ? 'this needs git, which is not on the PATH' : `git failed: ${error?.message}`,
          ),
        );
    });
    // git reads no input for most commands, and may have ended already.
    child.stdin?.on('error', () => {}).end(input);
  });
}

/** @throws ColonnadeError `misconfigured` with what git says */
async function git(folder: string, args: readonly string[], input?: string): Promise<Buffer> {
  const { code, stdout, stderr } = await runGit(folder, args, input);
  if (code === 0) return stdout;
  throw refusal(`git cannot read ${folder}: ${stderr.split('\n')[0]}`);
}

const listOf = (output: Buffer) => String(output).split('\0').slice(0, -1);

/** The commit that is checked out. @throws ColonnadeError `misconfigured` outside of git, and before the first commit */
export async function readHead(folder: string): Promise<{ commit: string; subject: string }> {
  const shown = await git(folder, ['log', '-1', '--no-show-signature', '--format=%H%x00%s%x00']);
  const [commit = '', subject = ''] = listOf(shown);
  return { commit, subject };
}

/** Undefined: the clone lacks one of the commits. A commit counts as its own ancestor. */
export async function isAncestor(
  folder: string,
  earlier: string,
  later: string,
): Promise<boolean | undefined> {
  const { code } = await runGit(folder, ['merge-base', '--is-ancestor', earlier, later]);
  return code > 1 ? undefined : code === 0;
}

/** The files below a folder that differ from a commit, or are not in git. Undefined: git cannot tell. */
export async function findChanged(folder: string, commit: string): Promise<string[] | undefined> {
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
  return [...listOf(changed.stdout), ...listOf(await git(folder, ['ls-files', '--others', '-z']))];
}

export type CommittedFile = { path: string; id: string; isPlain: boolean };

/** The entries below a folder in a commit. Links and submodules are not plain. */
export async function listCommitted(folder: string, commit: string): Promise<CommittedFile[]> {
  return listOf(await git(folder, ['ls-tree', '-r', '-z', commit, '--', '.'])).map((entry) => {
    const [, mode = '', id = '', path = ''] = /^(\d+) \w+ (\w+)\t(.*)$/su.exec(entry) ?? [];
    return { path, id, isPlain: mode.startsWith('100') };
  });
}

/** The contents of committed files, in their order. */
export async function readCommitted(folder: string, files: readonly CommittedFile[]): Promise<Buffer[]> {
  const output = await git(
    folder,
    ['cat-file', '--batch=%(objectsize)'],
    files.map(({ id }) => `${id}\n`).join(''),
  );
  let at = 0;
  return files.map(({ path }) => {
    const start = output.indexOf('\n', at) + 1;
    const size = Number(output.toString('ascii', at, start));
    if (Number.isNaN(size)) throw refusal(`git cannot read ${path}: this clone lacks its content`);
    at = start + size + 1;
    return output.subarray(start, start + size);
  });
}
