import { mkdir, symlink } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import type { InstallMethod } from './find-server.ts';
import { findOnPath, runCommand } from './tools.ts';

/** Homebrew installs system-wide, so the cache holds only a link to the program. */
export function brewWay(program: string, env: NodeJS.ProcessEnv, formula = program): InstallMethod {
  return {
    label: 'Homebrew',
    folder: `${program}-brew`,
    install: async (dir) => {
      const [brew] = findOnPath('brew', env);
      if (!brew) throw new ColonnadeError('unavailable', 'brew is not on the PATH');
      await runCommand(brew, ['install', '--quiet', formula], { env });
      const prefix = (await runCommand(brew, ['--prefix', formula], { env })).trim();
      await mkdir(path.join(dir, 'bin'));
      await symlink(path.join(prefix, 'bin', program), path.join(dir, 'bin', program));
    },
  };
}
