import path from 'node:path';
import type { BucketEntry } from '@colonnade/bus';
import { ColonnadeError, KMS_STATE_STREAM, LIMITS } from '@colonnade/contracts';
import { readStateFile, replaceStateFile } from './files.ts';
import {
  createNextSnapshot,
  isSameOrDescendant,
  listSnapshotKeys,
  type RootKeys,
  type StateSnapshot,
  sealSnapshot,
  unsealSnapshot,
  zSealedSnapshot,
} from './snapshot.ts';
import { decodeSnapshot, openSnapshotStream, type StateBus } from './snapshot-stream.ts';

/** Holds the newest snapshot that a process has seen. It serves as a backup, and reveals a rollback of the stream. */
export const STREAM_COPY_FILE = 'stream-copy.json';
const CHANGE_TIMEOUT_MS = 10_000;

export type ReplicaOptions = RootKeys & { bus: StateBus; dir: string };

/** One process's view of the state in the stream. */
export type StateReplica = {
  snapshot(): StateSnapshot;
  /**
   * Reads the newest snapshot and stores the changes that `decide` returns for it. If another process writes first,
   * `decide` runs again. Calls must not overlap. The changes may have been stored even if this throws.
   */
  update(decide: (newest: StateSnapshot) => Partial<StateSnapshot> | undefined): Promise<void>;
};

/**
 * Reads a folder's local copy of the stream.
 * @throws ColonnadeError `misconfigured`
 */
export function readLocalStreamCopy(dir: string) {
  return readStateFile(path.join(dir, STREAM_COPY_FILE), zSealedSnapshot, LIMITS.natsPayloadBytes);
}

/**
 * @throws ColonnadeError `misconfigured` if the stream is empty or older than the local copy, or the root key is wrong
 */
export async function openReplica(options: ReplicaOptions): Promise<StateReplica> {
  const stream = openSnapshotStream(options.bus);
  const file = path.join(options.dir, STREAM_COPY_FILE);
  const copy = await readLocalStreamCopy(options.dir);
  let snapshot = unsealSnapshot(decodeSnapshot(await stream.read()), options);
  // The copy may still be encrypted with the previous root key.
  if (copy !== undefined) snapshot = unsealSnapshot(copy, options, listSnapshotKeys(snapshot));
  let accepted: BucketEntry | undefined;
  const refresh = async (): Promise<void> => {
    const message = await stream.read();
    if (message !== undefined && message === accepted) return;
    const sealed = decodeSnapshot(message);
    const newest = unsealSnapshot(sealed, options, [snapshot.key]);
    assertNoRollback(newest, snapshot, file);
    await replaceStateFile(file, zSealedSnapshot, sealed);
    snapshot = newest;
    accepted = message;
  };
  await refresh();
  return {
    snapshot: () => snapshot,
    async update(decide) {
      await refresh();
      for (const deadlineMs = performance.now() + CHANGE_TIMEOUT_MS; performance.now() < deadlineMs;) {
        const changes = decide(snapshot);
        if (changes === undefined) return;
        const next = createNextSnapshot(snapshot, changes);
        await stream.swap(sealSnapshot(next));
        await refresh();
        const isStored = isSameOrDescendant(snapshot, next);
        if (isStored) return;
        if (isStored === undefined) break;
      }
      throw new ColonnadeError(
        'unavailable',
        `the stream ${KMS_STATE_STREAM} did not confirm a change in time`,
      );
    },
  };
}

function assertNoRollback(newest: StateSnapshot, previous: StateSnapshot, file: string): void {
  const streamError = (reason: string) =>
    new ColonnadeError('misconfigured', `the stream ${KMS_STATE_STREAM} ${reason}`);
  if (newest.isMovedOut)
    throw streamError('was moved to a folder: set KMS_STATE=folder, and KMS_STATE_DIR to that folder');
  if (isSameOrDescendant(newest, previous) !== false) return;
  throw streamError(
    `was rolled back or replaced: its snapshot ${newest.number} does not follow snapshot ${previous.number} in ${file}. ` +
      'Restore the stream with `node scripts/kms-state.ts to-stream --replace`. If the stream is correct, move that file aside',
  );
}
