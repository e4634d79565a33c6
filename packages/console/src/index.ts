import { readFile } from 'node:fs/promises';
import path from 'node:path';

const ROOT = path.dirname(import.meta.dirname);

const MEDIA_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.woff2': 'font/woff2',
};

/** The packages of others that reach the browser. */
const SHIPPED = [
  '@fontsource/atkinson-hyperlegible-next',
  '@fontsource/atkinson-hyperlegible-mono',
  'preact',
  '@preact/signals',
  'diff',
];

export type ConsoleFile = { name: string; mediaType: string; bytes: Buffer };

/** Builds the files of the console in memory. It writes nothing, and leaves no process behind. @throws esbuild's errors */
export async function buildConsole(): Promise<ConsoleFile[]> {
  const esbuild = await import('esbuild');
  const { outputFiles } = await esbuild
    .build({
      absWorkingDir: path.join(ROOT, 'app'),
      entryPoints: ['index.html', 'icon.svg', 'main.tsx', 'style.css'],
      loader: { '.html': 'copy', '.svg': 'copy', '.woff2': 'file' },
      // A release has no tsconfig.json at its root.
      tsconfigRaw: { compilerOptions: { jsx: 'react-jsx', jsxImportSource: 'preact' } },
      bundle: true,
      minify: true,
      format: 'esm',
      outdir: 'dist',
      write: false,
      logLevel: 'silent',
    })
    .finally(esbuild.stop);
  const built = outputFiles.map((file) => fileOf(path.basename(file.path), file.contents));
  return [...built, fileOf('licences.txt', await readLicences())];
}

function fileOf(name: string, content: Uint8Array | string): ConsoleFile {
  return {
    name,
    mediaType: MEDIA_TYPES[path.extname(name)] ?? 'text/plain; charset=utf-8',
    bytes: Buffer.from(content),
  };
}

async function readLicences(): Promise<string> {
  const read = async (name: string) =>
    `${name}\n\n${await readFile(path.join(ROOT, 'node_modules', name, 'LICENSE'))}`;
  return (await Promise.all(SHIPPED.map(read))).join('\n\n');
}
