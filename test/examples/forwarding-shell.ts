// Runs bash lines whose CLI calls are forwarded to this process, because starting the CLI costs more than most calls do.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Duplex } from 'node:stream';
import { runAsOnTerminal, runInProcess, type TerminalOptions } from '@colonnade/test-support/cli/in-process';
import type { CommandContext, PipedResult } from '@colonnade/test-support/terminal';

/** Sends a call to descriptor 3 as a line of base64, and reads the answer. Both consist of fields that end in NUL. */
const PRELUDE = String.raw`
colonnade() {
  local mode=terminal code stdout stderr
  if [ -p /dev/stdin ] || [ -p /dev/stdout ]; then mode=pipe; fi
  { printf '%s\0' $mode "$PWD" "$(cat)" $# "$@"; env -0; } | base64 | tr -d '\n' >&3
  echo >&3
  for field in code stdout stderr; do IFS= read -rd '' $field <&3; done
  printf %s "$stdout"
  printf %s "$stderr" >&2
  return "$code"
}
c() { colonnade "$@" --json; }`;

/** Calls must not overlap. Outside a pipeline, a call runs as if on a terminal, where by default the user types "yes". */
export async function runInForwardingShell(
  lines: string,
  options: CommandContext,
  terminal: TerminalOptions = { typed: 'yes\r' },
): Promise<{ code: number; output: string }> {
  const shell = spawn('bash', ['--norc', '-eo', 'pipefail', '-c', `${PRELUDE}\n${lines}`], {
    ...options,
    stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
    timeout: 180_000,
  });
  const closed = once(shell, 'close');
  let output = '';
  for (const stream of [shell.stdout, shell.stderr])
    stream?.setEncoding('utf8').on('data', (text) => {
      output += text;
    });
  const calls = shell.stdio[3] as Duplex;
  for await (const line of createInterface({ input: calls })) {
    const { code, stdout, stderr } = await handleCall(
      Buffer.from(line, 'base64').toString().split('\0'),
      terminal,
    );
    calls.write(`${code}\0${stdout}\0${stderr}\0`);
  }
  return { code: (await closed)[0] ?? -1, output };
}

async function handleCall(
  [mode, cwd = '', stdin = '', count, ...rest]: readonly string[],
  terminal: TerminalOptions,
): Promise<PipedResult> {
  const args = rest.slice(0, Number(count));
  const env = Object.fromEntries(
    rest.slice(args.length, -1).map((assignment) => assignment.split(/=(.*)/su, 2)),
  );
  if (mode === 'pipe') return await runInProcess(args, { env, cwd, stdin });
  const { code, output } = await runAsOnTerminal(args, { env, cwd, ...terminal });
  return { code, stdout: output, stderr: '' };
}
