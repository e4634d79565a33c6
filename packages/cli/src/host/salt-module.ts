import { cpSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import { PACKAGE_ROOT, requireFullPackage } from '@colonnade/service-kit/programs';
import { runProgramOrThrowSync } from '@colonnade/service-kit/subprocess';
import { defineCommand } from '../command.ts';
import { createFileErrorHandler, usageError } from '../errors.ts';
import { getAllFields, showResult } from '../terminal/results.ts';

export const BUNDLED_MODULE_DIR = path.join(PACKAGE_ROOT, 'infra', 'salt', 'colonnade_salt');

export const saltModuleCommand = defineCommand({
  path: 'master module',
  summary: 'write this version’s Salt module to a folder',
  details:
    'Completely replaces any earlier module in that folder. To upgrade a connected master, copy the folder to it and run "sh DIR/join" there. To connect one, use --installer with "master create" or "deploy master".',
  args: { dir: { help: 'a new folder, or one that holds an earlier module' } },
  examples: [['master module colonnade_salt', 'then add the folder to the master’s module_dirs']],
  async run(session, { args }) {
    requireFullPackage('"colonnade master module"');
    const folder = path.resolve(args.dir);
    if (!canReplace(folder)) throw usageError(`${args.dir} contains other files: choose a new folder`);
    try {
      replaceFolder(folder);
    } catch (error) {
      createFileErrorHandler(args.dir, 'cannot be written')(error as NodeJS.ErrnoException);
    }
    await showResult(session, { folder }, getAllFields);
    session.out.note(
      `Add "module_dirs: [${folder}]" to the master's configuration, and restart salt-master.`,
    );
  },
});

/** A module folder may contain other people's modules, so replace it only if every file in it is ours. */
function canReplace(folder: string): boolean {
  if (!existsSync(folder)) return true;
  if (!statSync(folder).isDirectory()) return false;
  const isColonnadeFile = (name: string) =>
    existsSync(path.join(BUNDLED_MODULE_DIR, name)) ||
    /^(?:lib|installer)\/|^vendor(?:\/|$)|__pycache__|(?:^|\/)colonnade\w*\.(?:py|sls)$/u.test(name);
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return names.length === 0 || (names.includes('pillar/colonnade.py') && names.every(isColonnadeFile));
}

function replaceFolder(folder: string): void {
  const draft = `${folder}.new-${process.pid}`;
  mkdirSync(path.dirname(folder), { recursive: true });
  cpSync(BUNDLED_MODULE_DIR, draft, { recursive: true, filter: (file) => !file.endsWith('__pycache__') });
  // The installer keeps the redis package here.
  const vendorDir = path.join(folder, 'vendor');
  if (existsSync(vendorDir))
    cpSync(vendorDir, path.join(draft, 'vendor'), { recursive: true, preserveTimestamps: true });
  // Salt may run as another user.
  runProgramOrThrowSync('chmod', ['-R', 'a+rX', draft]);
  rmSync(folder, { recursive: true, force: true });
  renameSync(draft, folder);
}
