import { existsSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { getManualInstallDir, type ManualInstall, suggestInstallCommand } from './install-advice.ts';
import { withProgress } from './progress.ts';
import {
  findOnPath,
  getInstallerEnv,
  getToolsCacheDir,
  installOnce,
  type ReportProgress,
  runCommand,
} from './tools.ts';

export type ServerBinary = { path: string; version: string };

export type FindServerOptions = { report: ReportProgress; env?: NodeJS.ProcessEnv };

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
  findInstaller: () => Promise<Installer | false>;
};

export type ServerBinarySpec = {
  name: string;
  /** The oldest supported version, as `[major, minor]`. */
  minVersion: readonly [number, number];
  /** The environment variable that points to a binary and skips the search. */
  variable: string;
  /** In order of preference. */
  listInstallMethods: (env: NodeJS.ProcessEnv) => InstallMethod[];
  getManualInstall: (env: NodeJS.ProcessEnv) => Promise<ManualInstall>;
};

/**
 * Finds each server through its environment variable, the PATH or the tools cache, and installs it if necessary. They
 * take turns, so that progress never interrupts a question.
 * @throws ColonnadeError `unavailable` with every failure, and one command that installs all missing servers
 */
export async function findOrInstallServers<Key extends string>(
  specs: Record<Key, ServerBinarySpec>,
  { report, env = process.env }: FindServerOptions,
): Promise<Record<Key, ServerBinary>> {
  const binaries: Record<string, ServerBinary> = {};
  const lines: string[] = [];
  const manualInstalls: ManualInstall[] = [];
  for (const [key, spec] of Object.entries<ServerBinarySpec>(specs)) {
    const result = (await findInstalled(spec, env)) ?? (await install(spec, env, report));
    if ('path' in result) {
      binaries[key] = result;
      continue;
    }
    lines.push(
      `${spec.name} ${spec.minVersion.join('.')} or later was not found and could not be installed.`,
      ...result.failures,
    );
    manualInstalls.push(await spec.getManualInstall(env));
  }
  if (manualInstalls.length === 0) return binaries as Record<Key, ServerBinary>;
  lines.push('Run this command, and then try again:', `  ${suggestInstallCommand(manualInstalls, env)}`);
  throw new ColonnadeError('unavailable', lines.join('\n'));
}

async function findInstalled(
  spec: ServerBinarySpec,
  env: NodeJS.ProcessEnv,
): Promise<ServerBinary | undefined> {
  const configuredPath = env[spec.variable];
  if (configuredPath) return await useConfiguredBinary(spec, configuredPath);
  const cached = spec
    .listInstallMethods(env)
    .map((method) => path.join(getToolsCacheDir(env), method.folder, 'bin', spec.name));
  for (const file of [
    ...findOnPath(spec.name, env),
    path.join(getManualInstallDir(env), spec.name),
    ...cached,
  ]) {
    const version = await readVersion(file);
    if (version && meetsMinVersion(version, spec.minVersion)) return { path: file, version };
  }
  return undefined;
}

async function install(
  spec: ServerBinarySpec,
  env: NodeJS.ProcessEnv,
  report: ReportProgress,
): Promise<ServerBinary | { failures: string[] }> {
  const failures: string[] = [];
  for (const method of spec.listInstallMethods(getInstallerEnv(env))) {
    const installer = await method.findInstaller();
    if (!installer) continue;
    const dir = path.join(getToolsCacheDir(env), method.folder);
    const result = await runInstaller(spec, installer, dir, report).catch((error: Error) => error);
    if (!(result instanceof Error)) return result;
    report(`${spec.name}: could not install from ${installer.label}`);
    failures.push(`  ${installer.label}: ${result.message.replaceAll('\n', '\n    ')}`);
  }
  return { failures };
}

async function useConfiguredBinary(spec: ServerBinarySpec, file: string): Promise<ServerBinary> {
  const version = await readVersion(file);
  if (version && meetsMinVersion(version, spec.minVersion)) return { path: file, version };
  const problem = version ? `is version ${version}` : 'cannot be run';
  throw new ColonnadeError(
    'misconfigured',
    `${spec.variable} points to a ${spec.name} that ${problem}: ${file}`,
  );
}

async function runInstaller(
  spec: ServerBinarySpec,
  installer: Installer,
  dir: string,
  report: ReportProgress,
): Promise<ServerBinary> {
  const build = async (partial: string) => {
    await installer.install(partial);
    const version = await readVersion(path.join(partial, 'bin', spec.name));
    if (!version)
      throw new ColonnadeError('unavailable', 'the installed program does not run on this machine');
    if (!meetsMinVersion(version, spec.minVersion))
      throw new ColonnadeError('unavailable', `version ${version} is too old`);
  };
  const onWait = () => report(`${spec.name}: waiting for another process to finish installing it`);
  await withProgress(`${spec.name} from ${installer.label}`, report, () => installOnce(dir, build, onWait));
  const file = path.join(dir, 'bin', spec.name);
  return { path: file, version: (await readVersion(file)) ?? '' };
}

/** Returns a version such as `7.0.15`, or undefined if the file is missing or cannot be run. */
async function readVersion(file: string): Promise<string | undefined> {
  if (!existsSync(file)) return undefined;
  const out = await runCommand(file, ['--version'], { limitMs: 10_000 }).catch(() => '');
  // `nats-server: v2.15.1`, `Redis server v=7.0.15 sha=...`
  return /v=?(\d+\.\d+\.\d+)/.exec(out)?.[1];
}

function meetsMinVersion(version: string, [major, minor]: readonly [number, number]): boolean {
  const [actualMajor = 0, actualMinor = 0] = version.split('.').map(Number);
  return actualMajor > major || (actualMajor === major && actualMinor >= minor);
}
