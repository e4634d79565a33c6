import { hash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Bus } from '@colonnade/bus';
import { ColonnadeError, decode, encode, int, LIMITS, zValue } from '@colonnade/contracts';
import { type BackoffOptions, computeBackoffMs } from '@colonnade/service-kit/backoff';
import { z } from 'zod';

/**
 * All of a source's files are listed in one message, so a single conditional write enforces its quota and the order of
 * its uploads.
 */

type Stream = Bus['sharedFiles'];
export type MinionAddress = { master: string; id: string };

const zSharedFile = z.object({
  id: z.string(),
  target: z.object({ master: z.string(), id: z.string() }),
  name: z.string(),
  size: int(),
  fingerprint: z.string(),
  signedAtMs: int(),
  expiresAtMs: int(),
  /** The file's key, encrypted by crypto-kms for the target. */
  key: zValue,
  /** Absent until the upload is finished. */
  mac: z.string().optional(),
});
const zSharedFiles = z.array(zSharedFile);
export type SharedFile = z.infer<typeof zSharedFile>;

const MAX_ATTEMPTS = 10;
const BACKOFF: BackoffOptions = { firstMs: 10, maxMs: 160, jitter: [0, 1] };

/** Returns a source's unexpired files. */
export async function readSharedFiles(stream: Stream, source: MinionAddress): Promise<SharedFile[]> {
  return (await readList(stream, source)).files.filter(isUnexpired);
}

/**
 * Replaces a source's file list, and frees the pieces of the files removed from it.
 * @param change may run several times, and also receives expired files whose signature could still be replayed
 * @throws ColonnadeError `overloaded`, or whatever `change` throws
 */
export async function updateSharedFiles(
  stream: Stream,
  source: MinionAddress,
  change: (files: SharedFile[]) => SharedFile[],
): Promise<void> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const { files, seq } = await readList(stream, source);
    const updatedFiles = change(files);
    if (
      await stream.put(
        getListKey(source),
        encode(zSharedFiles, updatedFiles),
        Math.max(...updatedFiles.map(getRetentionEndMs)),
        seq,
      )
    ) {
      const removedFiles = files.filter(({ id }) => !updatedFiles.some((file) => file.id === id));
      // Ignore failures, because leftover pieces expire by themselves.
      await Promise.allSettled(removedFiles.map((file) => freePieces(stream, file)));
      return;
    }
    await sleep(computeBackoffMs(attempt + 1, BACKOFF));
  }
  throw new ColonnadeError('overloaded', 'this minion is sharing too many files at once: try again');
}

async function readList(stream: Stream, source: MinionAddress) {
  const entry = await stream.get(getListKey(source));
  const files = entry === undefined ? [] : decode(zSharedFiles, entry.data);
  return { seq: entry?.seq ?? 0, files: files.filter((file) => getRetentionEndMs(file) > Date.now()) };
}

/** Deleting from the stream is not allowed, so overwrite each piece with an empty message. */
async function freePieces(stream: Stream, { id }: SharedFile): Promise<void> {
  const pieceIndexes = await stream.list(`piece.${id}`);
  await Promise.all(pieceIndexes.map((index) => stream.put(`piece.${id}.${index}`, new Uint8Array(), 0)));
}

export function isUnexpired({ expiresAtMs }: SharedFile): boolean {
  return expiresAtMs > Date.now();
}

/** Whether two uploads of one source are versions of the same file. */
export function hasSameNameAndTarget(a: SharedFile, b: Pick<SharedFile, 'target' | 'name'>): boolean {
  return a.name === b.name && a.target.id === b.target.id && a.target.master === b.target.master;
}

function getRetentionEndMs({ expiresAtMs, signedAtMs }: SharedFile): number {
  return Math.max(expiresAtMs, signedAtMs + LIMITS.sharedFileSignatureMs);
}

function getListKey({ master, id }: MinionAddress): string {
  return `list.${hash('sha256', `${master}/${id}`)}`;
}
