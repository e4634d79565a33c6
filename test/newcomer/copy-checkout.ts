import { globSync } from 'node:fs';
import { copyFile, cp, mkdir } from 'node:fs/promises';
import path from 'node:path';
import manifest from '../../package.json' with { type: 'json' };
import { ensureBundle } from '../../scripts/bootstrap/bundle.mjs';
import { listTrackedFiles } from '../../scripts/checks/tracked-files.ts';

const checkout: string = path.join(import.meta.dirname, '..', '..');

/** Copies the tracked files of this checkout in their current state, without any installed packages. */
export async function copyCheckout(targetDir: string): Promise<void> {
  for (const file of await listTrackedFiles(checkout)) {
    await mkdir(path.dirname(path.join(targetDir, file)), { recursive: true });
    await copyFile(path.join(checkout, file), path.join(targetDir, file));
  }
}

/** Copies only the package's files, so that `npm start` and `npx .` have nothing to install or build there. */
export async function copyBuiltPackage(targetDir: string): Promise<void> {
  await ensureBundle();
  const shipped = manifest.files.filter((pattern) => !pattern.startsWith('!'));
  const patterns = ['package.json', '.npmrc', 'scripts/{colonnade,prepare}.mjs', ...shipped];
  // Other tests write compile caches into lib/ meanwhile.
  const filter = (file: string) => !/node_modules$|__pycache__$|\.compiled/u.test(file);
  for (const file of globSync(patterns, { cwd: checkout }))
    await cp(path.join(checkout, file), path.join(targetDir, file), { recursive: true, filter });
}
