import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { OPERATIONS } from '@colonnade/contracts';
import type { Metafile } from 'esbuild';

const ROOT = path.dirname(import.meta.dirname);
const PACKAGE_FOLDER = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/u;

export type BuiltFile = { name: string; bytes: Buffer };

/** `metafile` lists the sources of the files, with paths relative to `dir`. */
type ConsoleBuild = { files: BuiltFile[]; metafile: Metafile; dir: string };

/**
 * Builds the console in memory, without writing files or leaving a process running.
 * @throws esbuild's errors
 */
export async function buildConsole(): Promise<ConsoleBuild> {
  const esbuild = await import('esbuild');
  const dir = path.join(ROOT, 'app');
  const { outputFiles, metafile } = await esbuild
    .build({
      absWorkingDir: dir,
      entryPoints: ['index.html', 'icon.svg', 'main.tsx', 'style.css', 'theme.css'],
      loader: { '.html': 'copy', '.svg': 'copy', '.woff2': 'file' },
      tsconfigRaw: { compilerOptions: { jsx: 'react-jsx', jsxImportSource: 'preact' } },
      define: { OPERATION_ACCESS: JSON.stringify(listOperationAccess()) },
      bundle: true,
      splitting: true,
      minify: true,
      format: 'esm',
      outdir: 'dist',
      write: false,
      metafile: true,
      logLevel: 'silent',
    })
    .finally(esbuild.stop);
  const builtFiles = outputFiles.map((file) => ({
    name: path.basename(file.path),
    bytes: Buffer.from(file.contents),
  }));
  const licenses = { name: 'licences.txt', bytes: Buffer.from(await readLicenses(metafile, dir)) };
  return { files: [...builtFiles, licenses], metafile, dir };
}

/** The console needs to know who may call each operation, but must not bundle the operations' schemas. */
function listOperationAccess() {
  return Object.fromEntries(
    OPERATIONS.map(({ name, permission, scope, team, floor }) => [name, [permission, scope, team, floor]]),
  );
}

/** Collects the license of each third-party package in the bundle. */
async function readLicenses({ inputs }: Metafile, dir: string): Promise<string> {
  const folders = Object.keys(inputs).flatMap((file) => PACKAGE_FOLDER.exec(file) ?? []);
  const read = async (folder: string) =>
    `${folder.split('node_modules/').at(-1)}\n\n${await readFile(path.join(dir, folder, 'LICENSE'))}`;
  return (await Promise.all([...new Set(folders)].sort().map(read))).join('\n\n');
}
