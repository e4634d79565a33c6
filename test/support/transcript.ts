// Runs the code blocks of a manual page in a terminal, and compares their output with the page.
import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { stripVTControlCharacters } from 'node:util';
import { tempDir } from './temp.ts';
import { type CommandContext, runInTerminal } from './terminal.ts';

export type CommandOutput = { code: number; output: string };
export type CommandRunner = (command: string) => Promise<CommandOutput>;

export type TranscriptOptions = CommandContext & {
  /** Only the blocks above this heading are run. */
  above?: string;
  /** Runs the script for a plain CLI call more cheaply than a new process on a real terminal would. */
  forward?: (
    script: string,
    options: CommandContext,
    terminal: { columns: number },
  ) => Promise<CommandOutput>;
  /** Lets a test run a command differently from how the page writes it. */
  adapt?: (command: string, run: CommandRunner) => Promise<CommandOutput>;
};

const BLOCK = /^```(sh|console)\n(.*?)^```$/gmsu;
/** Matches `$ `, a command with its here-document or continuation lines, and its output. */
const STEP = /^\$ (.*<<'?END'?\n[\s\S]*?\nEND|(?:.*[\\|]\n)*.*)\n((?:(?!\$ ).*\n)*)/gmu;
/**
 * These read-only commands show the results of background work. They are retried, because a test is faster than a
 * person.
 */
const RETRIED_COMMANDS =
  /^colonnade (?:audit (?:find|verify)|exposure|generation (?:list|get)|minion diff|health|status)|test\.ping|pillar\.get/u;
const RETRY_TIMEOUT_MS = 120_000;
/** One call of the CLI, whose three streams all belong to the terminal. */
const PLAIN_CALL = /^colonnade (?!--version)[^|<>&;(`\n]*$/u;
const COLUMNS = 120;

/** Patterns for output that differs from run to run. */
const VARYING: readonly (readonly [RegExp, string])[] = [
  [/\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::\d\d)?(?:\.\d+)?Z?/gu, 'TIME'],
  [/\b(?:\d+[smhdy] ago|in \d+[smhdy])\b/gu, 'AGE'],
  [/\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b/gu, 'ID'],
  // Digests, and the ids of fields, tokens and proposals.
  [/\b(?:[\da-f]{12,}|0[\da-z]{11})\b/gu, 'ID'],
  [/^(etag|clock) .*|("etag"): .*/gmu, '$1$2'],
  [/(?<=clock"?:? )\d+/gu, 'CLOCK'],
  [/(?<=127\.0\.0\.1:)\d+/gu, 'PORT'],
  // Column widths depend on their contents.
  [/[ \t]+/gu, ' '],
  [/^ | $/gmu, ''],
];

const normalize = (text: string) =>
  VARYING.reduce((current, [pattern, name]) => current.replace(pattern, name), text);

/** In `expected`, `…` matches any text within a line, and a line with only `…` matches any number of lines. */
export function matchesTranscript(expected: string, output: string): boolean {
  const lines = normalize(expected).match(/.*\n/gu) ?? [];
  const pattern = lines.map((line) => {
    if (line === '…\n') return '(?:.*\\n)*';
    return line.replace(/[\\^$.*+?()[\]{}|]/gu, '\\$&').replaceAll('…', '.*');
  });
  return new RegExp(`^${pattern.join('')}$`, 'u').test(normalize(output));
}

/**
 * Each command runs in its own terminal, so a file carries the variables, functions and working directory to the next.
 */
function openTerminal({ env, cwd, timeoutMs, forward }: TranscriptOptions, stateFile: string): CommandRunner {
  let lastCode = 0;
  const save = `trap '{ export -p; declare -f; printf "cd %q\\n" "$PWD"; } > "${stateFile}"' EXIT`;
  return async (command) => {
    const script = [`. "${stateFile}"`, save, 'set -ao pipefail', `(exit ${lastCode})`, command].join('\n');
    const options = {
      env: { ...env, NO_COLOR: '1' },
      cwd,
      ...(timeoutMs === undefined ? {} : { timeoutMs }),
    };
    const { code, output } =
      forward && PLAIN_CALL.test(command)
        ? await forward(`. "${stateFile}"\n${command}`, options, { columns: COLUMNS })
        : await runInTerminal(['bash', '--norc', '-c', script], { ...options, columns: COLUMNS });
    lastCode = code;
    // A carriage return overwrites a progress line.
    const visible = stripVTControlCharacters(output).replace(/[^\n]*\r(?!\n)| +$/gmu, '');
    const lines = visible.trimEnd();
    return { code, output: lines === '' ? '' : `${lines}\n` };
  };
}

/**
 * Follows a page in docs/. An `sh` block must succeed. A command in a `console` block must print what the page shows,
 * and may fail only if the page shows its error or continues with `echo $?`.
 * With `COLONNADE_WRITE_PAGES=1`, output that differs is written into the page.
 */
export async function runPageExamples(page: string, options: TranscriptOptions): Promise<void> {
  const file = path.join(import.meta.dirname, '..', '..', 'docs', page);
  const shouldUpdatePage = process.env.COLONNADE_WRITE_PAGES === '1';
  await using dir = await tempDir('page');
  const stateFile = path.join(dir.path, 'state');
  await writeFile(stateFile, '');
  const runInSession = openTerminal(options, stateFile);
  const run: CommandRunner = (command) => options.adapt?.(command, runInSession) ?? runInSession(command);

  async function runSteps(block: string): Promise<string> {
    const steps = [...block.matchAll(STEP)];
    assert.equal(steps.map(([text]) => text).join(''), block, `${page}: a block must begin with "$ "`);
    let updatedBlock = '';
    for (const [index, [, command = '', expected = '']] of steps.entries()) {
      const retryMs = shouldUpdatePage ? 3000 : RETRY_TIMEOUT_MS;
      const deadline = Date.now() + (RETRIED_COMMANDS.test(command) ? retryMs : 0);
      let { code, output } = await run(command);
      while (!matchesTranscript(expected, output) && Date.now() < deadline) {
        await setTimeout(250);
        ({ code, output } = await run(command));
      }
      const pageOutput = shouldUpdatePage && !matchesTranscript(expected, output) ? output : expected;
      const message = `${page}: $ ${command}\nprinted, with exit code ${code}:\n${output}`;
      assert.ok(matchesTranscript(pageOutput, output), `${message}\nThe page shows:\n${expected}`);
      assert.ok(
        code === 0 || /^colonnade: /mu.test(pageOutput) || steps[index + 1]?.[1] === 'echo $?',
        message,
      );
      updatedBlock += `$ ${command}\n${pageOutput}`;
    }
    return updatedBlock;
  }

  let text = await readFile(file, 'utf8');
  const end = options.above === undefined ? undefined : text.indexOf(options.above);
  const blocks = [...text.slice(0, end).matchAll(BLOCK)];
  assert.ok(blocks.length > 0, `${page} has no example`);
  let growth = 0;
  for (const { 1: language, 2: block = '', index } of blocks) {
    if (language === 'sh') {
      const { code, output } = await run(`set -eu\n${block}`);
      assert.equal(code, 0, `${page}:\n${block}\n${output}`);
      continue;
    }
    const updatedBlock = await runSteps(block);
    if (updatedBlock === block) continue;
    const start = index + growth + '```console\n'.length;
    text = text.slice(0, start) + updatedBlock + text.slice(start + block.length);
    growth += updatedBlock.length - block.length;
    await writeFile(file, text);
  }
}
