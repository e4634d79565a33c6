import { mkdtemp, realpath, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

export type TempDir = AsyncDisposable & { readonly path: string };

/** Creates a temporary folder that is removed on disposal: `await using dir = await tempDir('relay')`. */
export async function tempDir(label = 'test'): Promise<TempDir> {
  // Resolve the real path, because macOS puts temporary folders behind a symlink. Unix sockets need the path to be
  // short.
  const dir = await realpath(await mkdtemp(path.join(tmpdir(), `colonnade-${label}-`)));
  return {
    path: dir,
    [Symbol.asyncDispose]: () => rm(dir, { recursive: true, force: true, maxRetries: 3 }),
  };
}
