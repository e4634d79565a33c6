// Finds files that the hosts hold but that are missing from the operator's `files` and `hooks.d`.
import { existsSync } from 'node:fs';
import path from 'node:path';
import {
  getOperatorFilePath,
  HOOKS_DIR_NAME,
  type OperatorFile,
  parseInstalledHooks,
  toFileSettingName,
} from './config/operator-files.ts';
import { isCredentialFile } from './credentials.ts';
import type { InstalledInstance } from './hosts/installed.ts';
import type { Installation } from './installation.ts';
import { getConfigDir, isService } from './parts.ts';
import { writePrivateFile } from './secrets.ts';

/**
 * Returns the operator's files for a process, keyed by their names on the host. Each `name` is a path relative to
 * colonnade.yaml.
 */
export function extractOperatorFiles({
  part,
  files,
}: Pick<InstalledInstance, 'part' | 'files'>): Map<string, OperatorFile> {
  if (!isService(part)) return new Map();
  const hooks = parseInstalledHooks(files);
  // `start` quotes the operator's settings, but not those that point to a generated file. A quoted setting therefore
  // shows that the operator supplied the file, even if it is named like a credential, such as `exchange-key`.
  const isOperatorSupplied = (file: string) => files.start?.includes(`export ${toFileSettingName(file)}='`);
  const isGenerated = (file: string) =>
    file === 'start' ||
    (part === 'hook-runner' && /^hook-\d+$/u.test(file)) ||
    (isCredentialFile(part, file) && !isOperatorSupplied(file)) ||
    files.start?.includes(`=${getConfigDir(part)}/${file}\n`);
  // An interrupted write leaves a temporary file whose name ends with a number.
  const operatorFiles = Object.entries(files).filter(([file]) => !isGenerated(file.replace(/\.\d+$/u, '')));
  return new Map<string, OperatorFile>([
    ...operatorFiles.map(
      ([file, text]) => [file, { name: getOperatorFilePath(part, file), text, mode: '600' }] as const,
    ),
    ...[...hooks].map(([file, hook]) => [file, { ...hook, name: `${HOOKS_DIR_NAME}/${hook.name}` }] as const),
  ]);
}

/**
 * Lists the operator's files that are on the hosts but no longer in the folder. `apply` removes them from the hosts.
 */
export function listLostOperatorFiles(
  { dir }: Installation,
  installed: readonly InstalledInstance[],
): OperatorFile[] {
  const installedFiles = installed.flatMap((instance) => [...extractOperatorFiles(instance).values()]);
  return [...new Map(installedFiles.map((file) => [file.name, file])).values()].filter(
    // The names come from a host, so guard against path traversal.
    ({ name }) => !name.split('/').includes('..') && !existsSync(path.join(dir, name)),
  );
}

/** Prints the files that `apply` will remove from the hosts. */
export function reportLostOperatorFiles(site: Installation, installed: readonly InstalledInstance[]): void {
  for (const { name } of listLostOperatorFiles(site, installed))
    site.print(`${path.join(site.dir, name)} is missing: apply removes it from the hosts`);
}

/** Writes files next to colonnade.yaml. They may hold credentials, so only their owner can read them. */
export function writeOperatorFiles({ dir }: Installation, files: readonly OperatorFile[]): void {
  for (const { name, text, mode } of files)
    writePrivateFile(path.join(dir, name), text, mode === '700' ? 0o700 : 0o600);
}
