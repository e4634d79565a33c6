import { randomUUID } from 'node:crypto';
import { constants, mkdirSync, readdirSync, rmSync, statSync } from 'node:fs';
import { link, open, rm, unlink } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError, decode, encode } from '@colonnade/contracts';
import { replaceFile, syncFolder } from '@colonnade/service-kit/replace-file';
import type { z } from 'zod';

/** Far more than any state file needs, so a larger file can't be ours. */
const MAX_FILE_BYTES = 1024 * 1024;
const TEMP_PREFIX = '.tmp-';
const TEMP_MAX_AGE_MS = 60 * 60 * 1000;

/**
 * Creates a state folder (mode 0700) and its parents, or checks the existing one. Also removes old temporary files left
 * by killed processes; a recent one may belong to another replica.
 * @throws ColonnadeError `misconfigured`
 */
export function openStateDir(dir: string): void {
  try {
    mkdirSync(dir, { recursive: true, mode: 0o700 });
    const stat = statSync(dir);
    if ((stat.mode & 0o077) !== 0)
      throw new ColonnadeError('misconfigured', `${dir} is open to other users: chmod 700`);
    for (const name of readdirSync(dir)) {
      if (!name.startsWith(TEMP_PREFIX)) continue;
      const temp = path.join(dir, name);
      const ageMs = Date.now() - (statSync(temp, { throwIfNoEntry: false })?.mtimeMs ?? Date.now());
      if (ageMs > TEMP_MAX_AGE_MS) rmSync(temp, { force: true });
    }
  } catch (error) {
    if (error instanceof ColonnadeError) throw error;
    throw new ColonnadeError('misconfigured', `the state folder ${dir} cannot be used`, { cause: error });
  }
}

/**
 * Lists a state folder, skipping temporary files.
 * @throws ColonnadeError `unavailable`
 */
export function listStateDir(dir: string): string[] {
  try {
    return readdirSync(dir).filter((name) => !name.startsWith('.'));
  } catch (error) {
    throw toStateError(error);
  }
}

/**
 * Reads a JSON state file.
 * @returns undefined if the file doesn't exist
 * @throws ColonnadeError `misconfigured` if other users can access the file or it doesn't match the schema; the file is
 * left untouched
 */
export async function readStateFile<S extends z.ZodType>(
  file: string,
  schema: S,
  maxBytes = MAX_FILE_BYTES,
): Promise<z.output<S> | undefined> {
  const bytes = await readPrivateFile(file, maxBytes);
  if (bytes === undefined) return undefined;
  try {
    return decodeEntry(file, schema, bytes);
  } finally {
    bytes.fill(0);
  }
}

/**
 * Decodes an entry.
 * @throws ColonnadeError `misconfigured`, naming `file`
 */
export function decodeEntry<S extends z.ZodType>(file: string, schema: S, bytes: Uint8Array): z.output<S> {
  try {
    return decode(schema, bytes);
  } catch (error) {
    // Decoding errors name fields and positions but never content, so they are safe to include.
    const reason = error instanceof ColonnadeError ? error.message : 'unreadable';
    throw new ColonnadeError(
      'misconfigured',
      `${file} is not a valid state file: ${reason}. Restore it from a backup, or move it aside`,
    );
  }
}

/**
 * Creates a file that does not exist yet. When several processes try at once, exactly one succeeds, and no reader sees
 * a partial file.
 * @returns false when it exists
 */
export async function createStateFile<S extends z.ZodType>(
  file: string,
  schema: S,
  content: z.output<S>,
): Promise<boolean> {
  const temp = await writeTemp(path.dirname(file), encode(schema, content));
  try {
    await link(temp, file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw toStateError(error);
  } finally {
    await rm(temp, { force: true });
  }
  await syncFolder(path.dirname(file));
  return true;
}

export async function replaceStateFile<S extends z.ZodType>(
  file: string,
  schema: S,
  content: z.output<S>,
): Promise<void> {
  const bytes = encode(schema, content);
  try {
    await replaceFile(file, bytes, { mode: 0o600, draft: createTempPath(path.dirname(file)) });
  } catch (error) {
    throw toStateError(error);
  } finally {
    bytes.fill(0);
  }
}

/** @returns false if the file didn't exist */
export async function removeStateFile(file: string): Promise<boolean> {
  try {
    // When several processes try at once, `unlink` succeeds for exactly one. `rm` would succeed for all.
    await unlink(file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false;
    throw toStateError(error);
  }
  await syncFolder(path.dirname(file));
  return true;
}

export function toStateError(error: unknown): ColonnadeError {
  if (error instanceof ColonnadeError) return error;
  return new ColonnadeError('unavailable', 'the state folder of crypto-kms cannot be read or written', {
    cause: error,
  });
}

async function readPrivateFile(file: string, maxBytes: number): Promise<Buffer | undefined> {
  try {
    await using handle = await open(file, constants.O_RDONLY | constants.O_NOFOLLOW);
    const stat = await handle.stat();
    if ((stat.mode & 0o077) !== 0)
      throw new ColonnadeError('misconfigured', `${file} is open to other users: chmod 600`);
    if (stat.size > maxBytes)
      throw new ColonnadeError('misconfigured', `${file} is too large to be a state file`);
    return await handle.readFile();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw toStateError(error);
  }
}

function createTempPath(dir: string): string {
  return path.join(dir, `${TEMP_PREFIX}${process.pid}-${randomUUID()}`);
}

async function writeTemp(dir: string, bytes: Uint8Array): Promise<string> {
  const temp = createTempPath(dir);
  try {
    await using handle = await open(temp, 'wx', 0o600);
    await handle.writeFile(bytes);
    await handle.sync();
    return temp;
  } catch (error) {
    await rm(temp, { force: true });
    throw toStateError(error);
  } finally {
    bytes.fill(0);
  }
}
