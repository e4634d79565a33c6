import { readFileSync } from 'node:fs';
import path from 'node:path';
import type { Metafile } from 'esbuild';

/** A third-party package and the folder where it is installed. */
export type BundledPackage = { name: string; version: string; license?: string; folder: string };

/**
 * Lists the packages that contributed at least one byte to a build.
 * @param dir the folder that the metafile's paths are relative to
 */
export function listBundledPackages(metafile: Metafile, dir: string): BundledPackage[] {
  const bundledFiles = Object.values(metafile.outputs)
    .flatMap(({ inputs }) => Object.entries(inputs))
    .flatMap(([file, { bytesInOutput }]) => (bytesInOutput > 0 ? [file] : []));
  const folders = bundledFiles.flatMap((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/u.exec(file) ?? []);
  return [...new Set(folders)].map((relative) => {
    const folder = path.resolve(dir, relative);
    const { name, version, license } = JSON.parse(readFileSync(path.join(folder, 'package.json'), 'utf8'));
    return { name, version, license, folder };
  });
}

/** Removes duplicates with the same name and version, and sorts by name. */
export function dedupePackages(packages: readonly BundledPackage[]): BundledPackage[] {
  const byName = new Map(packages.map((pkg) => [`${pkg.name} ${pkg.version}`, pkg]));
  return [...byName].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, pkg]) => pkg);
}
