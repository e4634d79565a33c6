// An operator's folder and shell, in which `colonnade` is the CLI of one version at a time.
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { getCliPath } from '@colonnade/test-support/bundles';
import { installRelease } from '@colonnade/test-support/releases';
import { tempDir } from '@colonnade/test-support/temp';
import { runInTerminal, type TerminalResult } from '@colonnade/test-support/terminal';

/** The version in this checkout. Any other version is the commit of a release. */
export const THIS_VERSION = 'checkout';

const PRELUDE = 'for file in cli.env .colonnade/data/cli.env; do [ ! -e $file ] || . ./$file; done';

export type Shell = {
  dir: string;
  /** The variables that were chosen for both the services and the CLI. */
  settings: NodeJS.ProcessEnv;
  /** The shell's whole environment. Changes apply to later commands. */
  env: NodeJS.ProcessEnv;
  /** Runs bash lines in `dir`, with their output piped. */
  run(lines: string): Promise<{ exit: number; stdout: string; stderr: string }>;
  runOnTerminal(lines: string): Promise<TerminalResult>;
  /** Replaces the CLI, as installing another package would. Running services keep their version. */
  selectVersion(version: string): Promise<void>;
  getProgram(): string;
};

export async function openShell(
  firstVersion: string,
  settings: NodeJS.ProcessEnv,
  resources: AsyncDisposableStack,
): Promise<Shell> {
  const dir = resources.use(await tempDir('compare')).path;
  const env = { ...settings, PATH: `${dir}:${process.env.PATH}`, HOME: dir, LANG: 'C.UTF-8' };
  const toArgs = (lines: string) => ['--norc', '-eo', 'pipefail', '-c', `${PRELUDE}\n${lines}`];
  let program: string;
  async function selectVersion(version: string): Promise<void> {
    program =
      version === THIS_VERSION ? getCliPath() : path.join(await installRelease(version), 'lib/colonnade.cjs');
    const cli = `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`;
    await writeFile(path.join(dir, 'colonnade'), cli, { mode: 0o755 });
  }
  await selectVersion(firstVersion);
  return {
    dir,
    settings,
    env,
    selectVersion,
    getProgram: () => program,
    runOnTerminal: (lines) => runInTerminal(['bash', ...toArgs(lines)], { cwd: dir, env }),
    run: (lines) =>
      new Promise((resolve) => {
        const options = { cwd: dir, env, timeout: 600_000 };
        execFile('bash', toArgs(`exec </dev/null\n${lines}`), options, (error, stdout, stderr) =>
          resolve({ exit: error ? Number(error.code ?? -1) : 0, stdout, stderr }),
        );
      }),
  };
}

/** Runs bash lines that must succeed, and returns their output. */
export async function runOrFail({ run }: Shell, lines: string): Promise<string> {
  const { exit, stdout, stderr } = await run(lines);
  if (exit !== 0) throw new Error(`${lines}\nexited with ${exit}:\n${stdout}${stderr}`);
  return stdout;
}
