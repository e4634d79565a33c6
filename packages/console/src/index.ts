import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { IS_BUNDLED, PACKAGE_ROOT } from '@colonnade/service-kit/programs';
import { type BuiltFile, buildConsole } from './build.ts';

const MEDIA_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.woff2': 'font/woff2',
};

export type ConsoleFile = BuiltFile & { mediaType: string };

/** Returns the console's files. A bundled release reads them from `lib/console`, and a source checkout builds them. */
export async function loadConsoleFiles(): Promise<ConsoleFile[]> {
  const files = IS_BUNDLED ? await readBuiltFiles() : (await buildConsole()).files;
  return files.map((file) => ({
    ...file,
    mediaType: MEDIA_TYPES[path.extname(file.name)] ?? 'text/plain; charset=utf-8',
  }));
}

async function readBuiltFiles(): Promise<BuiltFile[]> {
  const dir = path.join(PACKAGE_ROOT, 'lib', 'console');
  const names = await readdir(dir);
  return await Promise.all(
    names.map(async (name) => ({ name, bytes: await readFile(path.join(dir, name)) })),
  );
}
