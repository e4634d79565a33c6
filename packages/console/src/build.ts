import { readFile } from 'node:fs/promises';
import path from 'node:path';
import type { Metafile } from 'esbuild';

const ROOT = path.dirname(import.meta.dirname);

/** The packages of others that reach the browser. */
const SHIPPED = [
  '@fontsource/atkinson-hyperlegible-next',
  '@fontsource/atkinson-hyperlegible-mono',
  'preact',
  '@preact/signals',
  'diff',
  '@colonnade/value/node_modules/yaml',
];

export type BuiltFile = { name: string; bytes: Buffer };

/** `metafile` says what the files were made from. Its paths begin in `dir`. */
type Built = { files: BuiltFile[]; metafile: Metafile; dir: string };

/** Builds the files of the console in memory. It writes nothing, and leaves no process behind. @throws esbuild's errors */
export async function buildConsole(): Promise<Built> {
  const esbuild = await import('esbuild');
  const dir = path.join(ROOT, 'app');
  const { outputFiles, metafile } = await esbuild
    .build({
      absWorkingDir: dir,
      entryPoints: ['index.html', 'icon.svg', 'main.tsx', 'style.css'],
      loader: { '.html': 'copy', '.svg': 'copy', '.woff2': 'file' },
      tsconfigRaw: { compilerOptions: { jsx: 'react-jsx', jsxImportSource: 'preact' } },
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
  const built = outputFiles.map((file) => ({
    name: path.basename(file.path),
    bytes: Buffer.from(file.contents),
  }));
  const licences = { name: 'licences.txt', bytes: Buffer.from(await readLicences()) };
  return { files: [...built, licences], metafile, dir };
}

async function readLicences(): Promise<string> {
  const read = async (name: string) =>
    `${name.split('node_modules/').at(-1)}\n\n${await readFile(path.join(ROOT, 'node_modules', name, 'LICENSE'))}`;
  return (await Promise.all(SHIPPED.map(read))).join('\n\n');
}
