import { readFileSync } from 'node:fs';
import path from 'node:path';
import type { Metafile } from 'esbuild';

/** A package of others, and the folder that it is installed in. */
export type Package = { name: string; version: string; license?: string; folder: string };

/**
 * The packages of which a build has kept at least one byte.
 * @param dir where the paths of the metafile begin
 */
export function packagesIn(metafile: Metafile, dir: string): Package[] {
  const kept = Object.values(metafile.outputs)
    .flatMap(({ inputs }) => Object.entries(inputs))
    .flatMap(([file, { bytesInOutput }]) => (bytesInOutput > 0 ? [file] : []));
  const folders = kept.flatMap((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/u.exec(file) ?? []);
  return [...new Set(folders)].map((relative) => {
    const folder = path.resolve(dir, relative);
    const { name, version, license } = JSON.parse(readFileSync(path.join(folder, 'package.json'), 'utf8'));
    return { name, version, license, folder };
  });
}

/** Each version of a package once, in the order of the names. */
export function distinct(packages: readonly Package[]): Package[] {
  const byName = new Map(packages.map((one) => [`${one.name} ${one.version}`, one]));
  return [...byName].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, one]) => one);
}
