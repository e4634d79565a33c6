import { hash } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';

/** Returns a hook's SHA-256, or undefined if it cannot be read. Such a hook runs on the leader. */
export type HookDigestReader = (file: string) => Promise<string | undefined>;

/** Remembers each digest until its file changes, because a hook may be a large binary. */
export function createHookDigestReader(onFailure: (error: unknown) => void): HookDigestReader {
  const cache = new Map<string, { version: string; digest: string }>();
  const read: HookDigestReader = async (file) => {
    const { ino, size, ctimeMs } = await stat(file);
    const version = `${ino} ${size} ${ctimeMs}`;
    if (cache.get(file)?.version !== version)
      cache.set(file, { version, digest: hash('sha256', await readFile(file)) });
    return cache.get(file)?.digest;
  };
  return (file) => read(file).catch((error: unknown) => void onFailure(error));
}
