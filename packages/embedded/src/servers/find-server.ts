import { existsSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { manualFolder, type Remedy, suggestCommand } from './advice.ts';
import { withProgress } from './progress.ts';
import { findOnPath, installerEnv, installOnce, type Report, runCommand, toolsCache } from './tools.ts';

export type FoundServer = { path: string; version: string };

export type FindOptions = { report: Report; env?: NodeJS.ProcessEnv };

type Installer = {
  /** The name shown in messages, such as `PyPI`. */
  label: string;
  /** Creates `bin/<name>` in the given folder, or throws. */
  install: (dir: string) => Promise<unknown>;
};

export type InstallMethod = {
  /** The folder's name in the tools cache. */
  folder: string;
  /** Returns false if this machine lacks the tools for this method, or the user declines it. */
  offer: () => Promise<Installer | false>;
};

export type ServerKind = {
  name: string;
  /** The oldest supported version, as `[major, minor]`. */
  atLeast: readonly [number, number];
  /** The environment variable that points to a binary and skips the search. */
  variable: string;
  /** In order of preference. */
  ways: (env: NodeJS.ProcessEnv) => InstallMethod[];
  remedy: (env: NodeJS.ProcessEnv) => Promise<Remedy>;
};

/**
 * Finds each server through its environment variable, the PATH or the tools cache, and installs it if necessary. They
 * take turns, so that progress never interrupts a question.
 * @throws ColonnadeError `unavailable` with every failure, and one command that installs all missing servers
 */
export async function findServers<Key extends string>(
  kinds: Record<Key, ServerKind>,
  { report, env = process.env }: FindOptions,
): Promise<Record<Key, FoundServer>> {
  const found: Record<string, FoundServer> = {};
  const lines: string[] = [];
  const remedies: Remedy[] = [];
  for (const [key, kind] of Object.entries<ServerKind>(kinds)) {
    const result = (await findInstalled(kind, env)) ?? (await install(kind, env, report));
    if ('path' in result) {
      found[key] = result;
      continue;
    }
    lines.push(
      `${kind.name} ${kind.atLeast.join('.')} or later was not found and could not be installed.`,
      ...result.failures,
    );
    remedies.push(await kind.remedy(env));
  }
  if (remedies.length === 0) return found as Record<Key, FoundServer>;
  lines.push('Run this command, and then try again:', `  ${suggestCommand(remedies, env)}`);
  throw new ColonnadeError('unavailable', lines.join('\n'));
}

async function findInstalled(kind: ServerKind, env: NodeJS.ProcessEnv): Promise<FoundServer | undefined> {
  const named = env[kind.variable];
  if (named) return await useNamed(kind, named);
  const cached = kind.ways(env).map((way) => path.join(toolsCache(env), way.folder, 'bin', kind.name));
  for (const file of [...findOnPath(kind.name, env), path.join(manualFolder(env), kind.name), ...cached]) {
    const version = await versionOf(file);
    if (version && isEnough(version, kind.atLeast)) return { path: file, version };
  }
  return undefined;
}

async function install(
  kind: ServerKind,
  env: NodeJS.ProcessEnv,
  report: Report,
): Promise<FoundServer | { failures: string[] }> {
  const failures: string[] = [];
  for (const way of kind.ways(installerEnv(env))) {
    const installer = await way.offer();
    if (!installer) continue;
    const dir = path.join(toolsCache(env), way.folder);
    const found = await runInstaller(kind, installer, dir, report).catch((error: Error) => error);
    if (!(found instanceof Error)) return found;
    report(`${kind.name}: could not install from ${installer.label}`);
    failures.push(`  ${installer.label}: ${found.message.replaceAll('\n', '\n    ')}`);
  }
  return { failures };
}

async function useNamed(kind: ServerKind, file: string): Promise<FoundServer> {
  const version = await versionOf(file);
  if (version && isEnough(version, kind.atLeast)) return { path: file, version };
  const fault = version ? `is version ${version}` : 'cannot be run';
  throw new ColonnadeError(
    'misconfigured',
    `${kind.variable} points to a ${kind.name} that ${fault}: ${file}`,
  );
}

async function runInstaller(
  kind: ServerKind,
  installer: Installer,
  dir: string,
  report: Report,
): Promise<FoundServer> {
  const build = async (partial: string) => {
    await installer.install(partial);
    const version = await versionOf(path.join(partial, 'bin', kind.name));
    if (!version)
      throw new ColonnadeError('unavailable', 'the installed program does not run on this machine');
    if (!isEnough(version, kind.atLeast))
      throw new ColonnadeError('unavailable', `version ${version} is too old`);
  };
  const onWait = () => report(`${kind.name}: waiting for another process to finish installing it`);
  await withProgress(`${kind.name} from ${installer.label}`, report, () => installOnce(dir, build, onWait));
  const file = path.join(dir, 'bin', kind.name);
  return { path: file, version: (await versionOf(file)) ?? '' };
}

/** Returns a version such as `7.0.15`, or undefined if the file is missing or cannot be run. */
async function versionOf(file: string): Promise<string | undefined> {
  if (!existsSync(file)) return undefined;
  const out = await runCommand(file, ['--version'], { limitMs: 10_000 }).catch(() => '');
  // `nats-server: v2.15.1`, `Redis server v=7.0.15 sha=...`
  return /v=?(\d+\.\d+\.\d+)/.exec(out)?.[1];
}

function isEnough(version: string, [major, minor]: readonly [number, number]): boolean {
  const [hasMajor = 0, hasMinor = 0] = version.split('.').map(Number);
  return hasMajor > major || (hasMajor === major && hasMinor >= minor);
}
