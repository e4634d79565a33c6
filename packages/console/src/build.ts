import { readFile } from 'node:fs/promises';
import path from 'node:path';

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

/** Builds the files of the console in memory. It writes nothing, and leaves no process behind. @throws esbuild's errors */
export async function buildConsole(): Promise<BuiltFile[]> {
  const esbuild = await import('esbuild');
  const { outputFiles } = await esbuild
    .build({
      absWorkingDir: path.join(ROOT, 'app'),
      entryPoints: ['index.html', 'icon.svg', 'main.tsx', 'style.css'],
      loader: { '.html': 'copy', '.svg': 'copy', '.woff2': 'file' },
      tsconfigRaw: { compilerOptions: { jsx: 'react-jsx', jsxImportSource: 'preact' } },
      bundle: true,
      splitting: true,
      minify: true,
      format: 'esm',
      outdir: 'dist',
      write: false,
      logLevel: 'silent',
    })
    .finally(esbuild.stop);
  const built = outputFiles.map((file) => ({
    name: path.basename(file.path),
    bytes: Buffer.from(file.contents),
  }));
  return [...built, { name: 'licences.txt', bytes: Buffer.from(await readLicences()) }];
}

async function readLicences(): Promise<string> {
  const read = async (name: string) =>
    `${name.split('node_modules/').at(-1)}\n\n${await readFile(path.join(ROOT, 'node_modules', name, 'LICENSE'))}`;
  return (await Promise.all(SHIPPED.map(read))).join('\n\n');
}
