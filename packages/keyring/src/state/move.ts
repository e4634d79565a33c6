import { existsSync } from 'node:fs';
import { mkdtemp, readdir, readFile, rename, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { ColonnadeError, KMS_STATE_STREAM, PILLARS_KEY_NAME } from '@colonnade/contracts';
import { syncFolder } from '@colonnade/service-kit/replace-file';
import { openVersionFiles } from '../versions.ts';
import { openStateDir } from './files.ts';
import { createFolderState } from './folder.ts';
import { openReplica, type ReplicaOptions, readLocalStreamCopy } from './replica.ts';
import {
  createInitialSnapshot,
  createNextSnapshot,
  type StateEntries,
  type StateSnapshot,
  sealSnapshot,
  unsealSnapshot,
  withNewKey,
} from './snapshot.ts';
import { decodeSnapshot, openSnapshotStream, type SnapshotStream } from './snapshot-stream.ts';

/**
 * Moves a folder's state into the stream, using the folder's copy of the stream if it has one and its files otherwise.
 * @param flags `isNew` requires an empty folder, `replace` discards any state already in the stream, and `newKey` gives
 * the state a new key
 * @returns the number of entries
 * @throws ColonnadeError `conflict` if keys would be lost, `misconfigured`, `bus_unavailable`
 */
export async function moveToStream(
  options: ReplicaOptions,
  flags: { isNew?: boolean; replace?: boolean; newKey?: boolean } = {},
): Promise<number> {
  const { dir } = options;
  openStateDir(dir);
  const snapshot = await readFolderSnapshot(options);
  const { size } = snapshot.entries;
  if (flags.isNew && size > 0) throw createConflictError(`${dir} already holds state: use \`to-stream\``);
  if (!flags.isNew && size === 0)
    throw createConflictError(`${dir} holds no state: check KMS_STATE_DIR, or use \`new\``);
  const stream = openSnapshotStream(options.bus);
  const message = await stream.read();
  const existing =
    message === undefined || flags.replace ? undefined : unsealSnapshot(decodeSnapshot(message), options);
  if (existing === undefined || (existing.isMovedOut && !flags.isNew)) await swapOrThrow(stream, snapshot);
  else if (!isDeepStrictEqual(existing.entries, snapshot.entries)) {
    throw createConflictError(
      `the stream ${KMS_STATE_STREAM} holds another state; \`to-stream --replace\` discards its keys`,
    );
  }
  // Reading the state back also writes the copy that stops crypto-kms from using the folder's files.
  const replica = await openReplica(options);
  if (flags.newKey) await replica.update((newest) => withNewKey(options.root, newest));
  return replica.snapshot().entries.size;
}

/**
 * Writes the stream's state to a new folder, after which crypto-kms refuses to use the stream. It is safe to run again.
 * @returns the number of entries
 * @throws ColonnadeError `conflict` if `target` exists, `misconfigured`, `bus_unavailable`
 */
export async function moveToFolder(options: ReplicaOptions, target: string): Promise<number> {
  if (existsSync(target)) throw createConflictError(`${target} already exists: choose a new folder`);
  const stream = openSnapshotStream(options.bus);
  const snapshot = unsealSnapshot(decodeSnapshot(await stream.read()), options);
  const tempDir = await mkdtemp(`${target}.partial-`);
  for (const [name, text] of snapshot.entries) {
    const file = path.join(tempDir, name);
    openStateDir(path.dirname(file));
    await writeFile(file, text, { mode: 0o600, flush: true });
  }
  await swapOrThrow(stream, createNextSnapshot(snapshot, { isMovedOut: true }));
  await rename(tempDir, target);
  await syncFolder(path.dirname(target));
  return snapshot.entries.size;
}

async function readFolderSnapshot(options: ReplicaOptions): Promise<StateSnapshot> {
  const { dir, root } = options;
  const copy = await readLocalStreamCopy(dir);
  if (copy !== undefined) return unsealSnapshot(copy, options);
  // Detect a wrong root key before anything is encrypted with it.
  await openVersionFiles({
    ...options,
    state: createFolderState(dir),
    dir: `keyring/${PILLARS_KEY_NAME}`,
    name: PILLARS_KEY_NAME,
  }).refresh();
  const entries: StateEntries = new Map();
  for (const dirent of await readdir(dir, { recursive: true, withFileTypes: true })) {
    const file = path.join(dirent.parentPath, dirent.name);
    const name = path.relative(dir, file);
    if (!dirent.isFile() || dirent.name.startsWith('.') || name.startsWith('used-grants/')) continue;
    entries.set(name, await readFile(file, 'utf8'));
  }
  return createInitialSnapshot(root, entries);
}

async function swapOrThrow(stream: SnapshotStream, snapshot: StateSnapshot): Promise<void> {
  if (await stream.swap(sealSnapshot(snapshot))) return;
  throw createConflictError(
    `the stream ${KMS_STATE_STREAM} changed during the move: stop every crypto-kms, then run this again`,
  );
}

function createConflictError(reason: string): ColonnadeError {
  return new ColonnadeError('conflict', reason);
}
