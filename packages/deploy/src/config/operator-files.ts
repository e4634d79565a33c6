// Files that the operator keeps next to colonnade.yaml.

import { globSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError, shellQuote } from '@colonnade/contracts';
import { decodeTextFile } from '@colonnade/contracts/text-file';
import { getStateDir, type Installation } from '../installation.ts';
import type { JobName } from '../jobs/job.ts';
import { getConfigDir, type Service } from '../parts.ts';
import type { FileMap } from '../text.ts';

/** The name of the hooks folder, both next to colonnade.yaml and in hook-runner's state folder. */
export const HOOKS_DIR_NAME = 'hooks.d';
/** A file in hook-runner's state folder that lists the hooks installed from the operator's folder. */
export const DEPLOYED_HOOKS_FILE = 'deployed-hooks';

/** The only hooks that hook-runner ships enabled. */
export const PILLAR_REFRESH_HOOK_PATHS = ['finished', 'failed'].map(
  (outcome) => `policy-generation-${outcome}/50-salt-refresh-pillar`,
);
/** This path is relative to the release folder, where every runtime starts its services. */
const SHIPPED_HOOKS_DIR = 'services/hook-runner/hooks.d';

/** `mode` is in `chmod` syntax. */
export type OperatorFile = { name: string; text: string; mode: string };

/** The path of an operator's file for a service, relative to colonnade.yaml. */
export const getOperatorFilePath = (service: Service, file: string): string => `files/${service}/${file}`;

/** The setting that corresponds to a file name written by `deploy`. */
export const toFileSettingName = (file: string): string => `${file.toUpperCase().replaceAll('-', '_')}_FILE`;

/** The files of `files/SERVICE`, such as an audit policy. @throws ColonnadeError `misconfigured` */
export function readOperatorFiles(site: Installation, service: Service | JobName): FileMap {
  const files = readTextFiles(path.join(site.dir, 'files', service));
  const invalidFile = files.find(({ name }) => !/^[\w.-]+$/u.test(name));
  if (invalidFile)
    throw new ColonnadeError(
      'misconfigured',
      `files/${service}/${invalidFile.name}: use no folders, and only A-Z a-z 0-9 . _ - in names`,
    );
  return Object.fromEntries(files.map(({ name, text }) => [name, text]));
}

/**
 * Builds a script that installs the files of `hooks.d` into HOOKS_DIR, after removing those from its previous run.
 * @throws ColonnadeError `misconfigured`
 */
export function buildHookInstaller(site: Installation): { files: FileMap; script: string } {
  const hooks = readTextFiles(path.join(site.dir, HOOKS_DIR_NAME));
  const listFile = `${getStateDir(site, 'hook-runner')}/${DEPLOYED_HOOKS_FILE}`;
  const installs = hooks.map(({ name, mode }, index) => {
    const target = `"$HOOKS_DIR"/${shellQuote(name)}`;
    return `echo ${target} >>${listFile}; install -D -m ${mode} ${getConfigDir('hook-runner')}/hook-${index} ${target}\n`;
  });
  // Install the refresh hook ourselves. hook-runner adds it only to folders that it creates, and `install` would create
  // the folder first.
  const refreshes = PILLAR_REFRESH_HOOK_PATHS.map((name) => path.posix.dirname(name))
    .filter((event) => hooks.some(({ name }) => name.startsWith(`${event}/`)))
    .map(
      (event) =>
        `[ -d "$HOOKS_DIR"/${event} ] || { mkdir -p "$HOOKS_DIR"; cp -R ${SHIPPED_HOOKS_DIR}/${event} "$HOOKS_DIR"; }\n`,
    );
  return {
    files: Object.fromEntries(hooks.map(({ text }, index) => [`hook-${index}`, text])),
    script: `touch ${listFile}; xargs -r -d '\\n' rm -f <${listFile}; : >${listFile}\n${[...refreshes, ...installs].join('')}`,
  };
}

const HOOK_INSTALL_PATTERN = /install -D -m (\d+) \S+\/(hook-\d+) "\$HOOKS_DIR"\/'((?:[^']|'\\'')*)'$/gmu;

/**
 * Parses the output of `buildHookInstaller`.
 * @returns the hooks, keyed by their file name in `files`
 */
export function parseInstalledHooks(files: FileMap): Map<string, OperatorFile> {
  const matches = [...(files.start ?? '').matchAll(HOOK_INSTALL_PATTERN)];
  return new Map(
    matches.flatMap(([, mode = '', file = '', quoted = '']) => {
      const text = files[file];
      return text === undefined ? [] : [[file, { name: quoted.replaceAll("'\\''", "'"), text, mode }]];
    }),
  );
}

/**
 * Reads the files under a folder, with names relative to it.
 * @throws ColonnadeError `misconfigured`
 */
export function readTextFiles(dir: string, shouldInclude = (_name: string) => true): OperatorFile[] {
  return globSync('**', { cwd: dir })
    .filter(shouldInclude)
    .sort()
    .flatMap((name) => {
      const file = path.join(dir, name);
      const stats = statSync(file, { throwIfNoEntry: false });
      if (!stats?.isFile()) return [];
      return {
        name,
        text: decodeTextFile(readFileSync(file), file),
        mode: stats.mode & 0o100 ? '700' : '600',
      };
    });
}
