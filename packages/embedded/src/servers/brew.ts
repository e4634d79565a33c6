import { mkdir, symlink } from 'node:fs/promises';
import path from 'node:path';
import { createInterface } from 'node:readline';
import type { InstallMethod } from './find-server.ts';
import { isOnPath, runCommand } from './tools.ts';

/** Homebrew installs system-wide, so the cache holds only a link to the program. */
export function createBrewInstallMethod(
  program: string,
  env: NodeJS.ProcessEnv,
  formula = program,
): InstallMethod {
  const install = async (dir: string) => {
    await runCommand('brew', ['install', '--quiet', formula], { env });
    const prefix = (await runCommand('brew', ['--prefix', formula], { env })).trim();
    await mkdir(path.join(dir, 'bin'));
    await symlink(path.join(prefix, 'bin', program), path.join(dir, 'bin', program));
  };
  return {
    folder: `${program}-brew`,
    findInstaller: async () =>
      isOnPath('brew', env) &&
      (await confirmInstall(formula)) && { label: 'Homebrew (system-wide)', install },
  };
}

/** Without a terminal, the answer is yes, because scripts rely on an unattended first start. */
async function confirmInstall(formula: string): Promise<boolean> {
  if (!process.stdin.isTTY || !process.stderr.isTTY) return true;
  if (process.stdin.readableEnded) return false;
  process.stderr.write(`Colonnade needs ${formula}. Install it system-wide with Homebrew? [y/N] `);
  using lines = createInterface({ input: process.stdin });
  for await (const line of lines) return /^y(?:es)?$/iu.test(line.trim());
  return false;
}
