import { hash } from 'node:crypto';
import path from 'node:path';
import { getToolsCacheDir, installOnce, runCommand } from '@colonnade/embedded/servers';

/**
 * Installs npm packages into the tools cache, once. This is for tools that don't belong in the workspace, such as those
 * that need another version of TypeScript.
 * @returns the path of their `node_modules`
 */
export async function ensureNpmPackages(name: string, pins: readonly string[]): Promise<string> {
  const target = path.join(
    getToolsCacheDir(process.env),
    `npm-${name}-${hash('sha256', pins.join()).slice(0, 16)}`,
  );
  await installOnce(target, async (partial) => {
    const flags = ['--prefix', partial, '--ignore-scripts', '--no-audit', '--no-fund'];
    await runCommand('npm', ['install', ...flags, ...pins], { cwd: partial, env: process.env });
  });
  return path.join(target, 'node_modules');
}
