import { execFileSync, spawn } from 'node:child_process';
import path from 'node:path';
import { text } from 'node:stream/consumers';

export type PipedResult = { code: number; stdout: string; stderr: string };
/**
 * `output` is the terminal's output with CRLF converted to LF. `missed` counts the answers whose prompt never appeared.
 */
export type TerminalResult = { code: number; output: string; missed: number };

export type CommandContext = { env: NodeJS.ProcessEnv; cwd: string; timeoutMs?: number };

const TIMEOUT_MS = 180_000;

/** The CLI's progress line, from when it is first drawn until it is erased. Only a slow command shows it. */
const ERASED_PROGRESS = /(?:\r\u001b\[K[^\r\n]* \(\d+ s\))+(?:\^C)?\r\u001b\[K/gu;

/**
 * The path of the real interpreter. `python3` may be a version manager's shim, which takes longer to start than Python
 * itself.
 */
let python: string | undefined;

/**
 * Runs a command with pipes.
 * @param stdin the command's input, empty by default
 */
export async function runInPipe(
  argv: readonly [string, ...string[]],
  { env, cwd, stdin = '', timeoutMs = TIMEOUT_MS }: CommandContext & { stdin?: string },
): Promise<PipedResult> {
  const [command, ...args] = argv;
  const child = spawn(command, args, { env, cwd, stdio: 'pipe', timeout: timeoutMs });
  // A command may exit without reading its input.
  child.stdin.on('error', () => {});
  child.stdin.end(stdin);
  const [stdout, stderr, code] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    new Promise<number>((resolve) => child.on('close', (code) => resolve(code ?? -1))),
  ]);
  return { code, stdout, stderr };
}

/**
 * Runs a command in a pseudo-terminal.
 * @param steps the prompts to wait for, and what to type at each
 * @param keepsProgress leaves the erased progress lines in the output, which then depends on the machine's speed
 */
export async function runInTerminal(
  argv: readonly [string, ...string[]],
  options: CommandContext & {
    columns?: number;
    steps?: readonly { expect: string; send: string }[];
    keepsProgress?: boolean;
  },
): Promise<TerminalResult> {
  const { env, cwd, columns = 200, steps = [], timeoutMs = TIMEOUT_MS / 2 } = options;
  const job = { argv, env, cwd, columns, steps, timeout_s: timeoutMs / 1000 };
  const script = path.join(import.meta.dirname, 'pseudo_terminal.py');
  python ??= execFileSync('python3', ['-c', 'import sys; print(sys.executable)'], {
    encoding: 'utf8',
  }).trim();
  // The script needs no installed packages, and -S saves looking for them.
  const { stdout, stderr } = await runInPipe([python, '-S', script], {
    env: process.env,
    cwd,
    stdin: JSON.stringify(job),
    timeoutMs: timeoutMs * 2,
  });
  if (stderr !== '') throw new Error(`the pseudo-terminal failed: ${stderr}`);
  const { output, ...rest } = JSON.parse(stdout) as TerminalResult;
  const shown = options.keepsProgress ? output : output.replaceAll(ERASED_PROGRESS, '');
  return { ...rest, output: shown.replaceAll('\r\n', '\n') };
}
