import { hash } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';

/** Returns a hook's SHA-256, or undefined if it cannot be read. Such a hook runs on the leader. */
export type DigestOf = (file: string) => Promise<string | undefined>;

/** Remembers each digest until its file changes, because a hook may be a large binary. */
export function createDigests(onFailure: (error: unknown) => void): DigestOf {
  const cache = new Map<string, { version: string; digest: string }>();
  const read: DigestOf = async (file) => {
    const { ino, size, ctimeMs } = await stat(file);
    const version = `${ino} ${size} ${ctimeMs}`;
    if (cache.get(file)?.version !== version)
      cache.set(file, { version, digest: hash('sha256', await readFile(file)) });
    return cache.get(file)?.digest;
  };
  return (file) => read(file).catch((error: unknown) => void onFailure(error));
}
