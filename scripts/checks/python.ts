// Runs Ruff and mypy, which infra/salt/pyproject.toml configures for the whole repository.
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { ensureVenv, readRequirements } from '../../test/support/python.ts';

const EXEMPT = 'scripts/checks/python-exempt.txt';
const CONFIG = 'infra/salt/pyproject.toml';
const TEST = /(?:^|\/)test\//u;

/** Lints every Python file that isn't exempt, and checks the types of those that aren't tests. */
export async function checkPython(root: string, files: readonly string[]): Promise<string[]> {
  const exempt = new Set(await readRequirements(path.join(root, EXEMPT)));
  const stale = [...exempt.difference(new Set(files))].map(
    (file) => `${EXEMPT}: remove ${file}, which no longer exists`,
  );
  const checkedFiles = files.filter((file) => /\.pyi?$/u.test(file) && !exempt.has(file));
  if (checkedFiles.length === 0) return stale;

  const pins = await readRequirements(path.join(import.meta.dirname, 'python-requirements.txt'));
  const python = await ensureVenv('checks', pins).catch((error: Error) => error);
  if (python instanceof Error) return [...stale, `cannot install Ruff and mypy: ${python.message}`];
  const run = (args: readonly string[], targets: readonly string[]): string[] => {
    if (targets.length === 0) return [];
    const { status, stdout, stderr, error } = spawnSync(python, ['-m', ...args, ...targets], {
      cwd: root,
      encoding: 'utf8',
    });
    return status === 0 ? [] : [`${args[0]}: ${error?.message ?? stdout + stderr}`.trim()];
  };
  const sources = checkedFiles.filter((file) => !TEST.test(file));
  return [
    ...stale,
    ...run(['ruff', 'check', '--config', CONFIG, '--no-cache', '--output-format=concise'], checkedFiles),
    ...run(['mypy', '--config-file', CONFIG, '--cache-dir=node_modules/.cache/mypy'], sources),
  ];
}
