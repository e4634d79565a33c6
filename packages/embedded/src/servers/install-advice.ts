// Builds the command that a user can run when no installer has worked.
import path from 'node:path';
import { shellQuote } from '@colonnade/contracts/shell-quote';
import { getToolsCacheDir, isOnPath } from './tools.ts';

export type ManualInstall = {
  /** The Homebrew formula, which is all that a machine with Homebrew needs. */
  formula: string;
  /** Programs to get from the system's package manager, unless they are on the PATH. */
  programs: readonly string[];
  /** Returns the command that then puts the server into a folder, which is already quoted. */
  buildFetchCommand?: (folder: string) => string;
};

const PACKAGE_MANAGERS: Record<string, { install: string; packages?: Record<string, string> }> = {
  'apt-get': {
    install: 'apt-get update && apt-get install -y',
    packages: { curl: 'curl ca-certificates', gcc: 'gcc libc6-dev' },
  },
  dnf: { install: 'dnf install -y' },
  zypper: { install: 'zypper install -y' },
  pacman: { install: 'pacman -S' },
  apk: { install: 'apk add', packages: { gcc: 'gcc musl-dev linux-headers' } },
};

/** The suggested command puts servers here, so that it needs neither root nor a change to the PATH. */
export function getManualInstallDir(env: NodeJS.ProcessEnv): string {
  return path.join(getToolsCacheDir(env), 'bin');
}

export function suggestInstallCommand(installs: readonly ManualInstall[], env: NodeJS.ProcessEnv): string {
  if (isOnPath('brew', env)) return `brew install ${installs.map(({ formula }) => formula).join(' ')}`;
  const folder = shellQuote(getManualInstallDir(env));
  const fetchCommands = installs.flatMap(({ buildFetchCommand }) => buildFetchCommand?.(folder) ?? []);
  // Without a `buildFetchCommand`, the program is the server itself, and a copy on the PATH has already been rejected.
  const missing = installs.flatMap(({ programs, buildFetchCommand }) =>
    programs.filter((name) => !buildFetchCommand || !isOnPath(name, env)),
  );
  const steps = buildInstallSteps([...new Set(missing)], env);
  if (fetchCommands.length > 0) steps.push(`mkdir -p ${folder}`, ...fetchCommands);
  return steps.join(' && ');
}

function buildInstallSteps(programs: readonly string[], env: NodeJS.ProcessEnv): string[] {
  const [, manager] = Object.entries(PACKAGE_MANAGERS).find(([name]) => isOnPath(name, env)) ?? [];
  if (manager === undefined || programs.length === 0) return [];
  const command = [manager.install, ...programs.map((name) => manager.packages?.[name] ?? name)].join(' ');
  if (process.getuid?.() === 0) return [command];
  return [`${isOnPath('sudo', env) ? 'sudo sh' : 'su -'} -c '${command}'`];
}
