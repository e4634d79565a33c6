// An installer is the module's `join` script, followed by the module and the connection as gzipped JSON in base64.
import { constants, existsSync, readdirSync, readFileSync } from 'node:fs';
import { access, readFile } from 'node:fs/promises';
import path from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { keepFileOutOfGit } from '@colonnade/service-kit/git-ignore';
import { requireFullPackage } from '@colonnade/service-kit/programs';
import { replaceFile } from '@colonnade/service-kit/replace-file';
import { createFileErrorHandler, usageError, usageErrorWithoutHelp } from '../errors.ts';
import { BUNDLED_MODULE_DIR } from '../host/salt-module.ts';
import type { Session } from '../session.ts';
import { quoteShellWord } from '../terminal/next-steps.ts';
import { removeLibraryCopy } from './library-copy.ts';

/** The Salt module's options, which refer to one of the files as `./NAME`. */
export type ModuleSettings = { options: Record<string, unknown>; files: Record<string, string> };

/** The same fields as in infra/salt/colonnade_salt/installer/connection.py. */
export type MasterConnection = ModuleSettings & {
  expiring_token_ids: string[];
  inventory_warnings: string[];
  redis_wait_s: number;
  installation_id?: string | undefined;
};

export const INSTALLER_OPTION = {
  installer: {
    value: 'FILE',
    help: 'write a script (0600) that connects or upgrades the master; run it there with "sh FILE"',
  },
} as const;

/**
 * Checks that the installer can be written. Call this before creating credentials, which are shown only once.
 * @returns the contents of the earlier installer that it will replace
 * @throws ColonnadeError `misconfigured`
 */
export async function prepareInstallerFile(
  file: string,
  master: string,
): Promise<ModuleSettings | undefined> {
  requireFullPackage('--installer');
  if (file === '' || file === '-' || file.endsWith('/')) throw usageError('--installer must name a file');
  await access(`${path.dirname(file)}/`, constants.W_OK).catch(
    createFileErrorHandler(file, 'cannot be created'),
  );
  if (!existsSync(file)) return undefined;
  const previous = parseInstaller(await readFile(file, 'utf8').catch(createFileErrorHandler(file)));
  if (previous?.options.master === master) return previous;
  throw usageErrorWithoutHelp(`${file} exists, and is not an installer for ${master}: choose another name`);
}

export async function writeInstaller(
  { out }: Session,
  file: string,
  connection: MasterConnection,
): Promise<void> {
  const module = readModule();
  // With -c, Python would import modules from the current folder.
  const program = `import sys; sys.path[:] = filter(None, sys.path)\n${module['installer/unpack.py']}`;
  const header = String(module.join).replace(
    /^exec .*/mu,
    () => `exec "$python" -B -c ${quoteShellWord(program)} "$0" "$@"`,
  );
  const payload = gzipSync(JSON.stringify({ module, connection })).toString('base64');
  const text = `${header}# The rest of this file contains credentials.\n${payload.replace(/.{1,76}/gu, '#:$&\n')}`;
  await replaceFile(file, text, { mode: 0o600 }).catch(createFileErrorHandler(file, 'cannot be written'));
  keepFileOutOfGit(file);
  for (const warning of connection.inventory_warnings) out.note(`warning: ${warning}`);
}

export function describeInstaller(file: string): string[] {
  return [
    `Wrote ${file}, which contains credentials.`,
    `Copy it to the master, and run it there as root: sh ${quoteShellWord(path.basename(file))}`,
  ];
}

function readModule(): Record<string, string> {
  const files = readdirSync(BUNDLED_MODULE_DIR, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && path.basename(entry.parentPath) !== '__pycache__')
    .map((entry) => path.join(entry.parentPath, entry.name));
  const module = Object.fromEntries(
    files.sort().map((file) => [path.relative(BUNDLED_MODULE_DIR, file), readFileSync(file, 'utf8')]),
  );
  return { ...module, 'pillar/colonnade.py': removeLibraryCopy(String(module['pillar/colonnade.py'])) };
}

function parseInstaller(text: string): ModuleSettings | undefined {
  const payload = Buffer.from(text.match(/(?<=^#:).*/gmu)?.join('') ?? '', 'base64');
  try {
    return JSON.parse(String(gunzipSync(payload))).connection;
  } catch {
    return undefined;
  }
}
