import { setTimeout as sleep } from 'node:timers/promises';
import type { BucketEntry, Bus } from '@colonnade/bus';
import {
  ColonnadeError,
  encode,
  KMS_READ_BARRIER_SUBJECT,
  KMS_SNAPSHOT_SUBJECT,
  KMS_STATE_STREAM,
} from '@colonnade/contracts';
import { decodeEntry } from './files.ts';
import { type SealedSnapshot, zSealedSnapshot } from './snapshot.ts';

export type StateBus = Pick<Bus, 'readEntries' | 'appendEntry'>;

const READ_TIMEOUT_MS = 5000;
const READ_RETRY_MS = 10;

/** Reads and replaces the single snapshot in the KMS_STATE stream. Calls must not overlap. */
export type SnapshotStream = {
  /**
   * Returns the newest message, which is the same object until it changes.
   * @throws ColonnadeError `bus_unavailable`, `unavailable`
   */
  read(): Promise<BucketEntry | undefined>;
  /**
   * Replaces the message that `read` last returned, unless another process wrote first. If this returns false or
   * throws, call `read` to find out what happened.
   */
  swap(sealed: SealedSnapshot): Promise<boolean>;
};

/**
 * Each read starts by writing a barrier. A NATS server that is cut off still answers reads from stale data, but a write
 * needs a majority.
 */
export function openSnapshotStream(bus: StateBus): SnapshotStream {
  let seenSeq = 0;
  let newest: BucketEntry | undefined;
  return {
    async read() {
      const barrierSeq = (await bus.appendEntry(KMS_READ_BARRIER_SUBJECT, new Uint8Array())) ?? 0;
      // The stream was recreated.
      if (barrierSeq <= seenSeq) {
        seenSeq = 0;
        newest = undefined;
      }
      for (
        const deadlineMs = performance.now() + READ_TIMEOUT_MS;
        performance.now() < deadlineMs;
        await sleep(READ_RETRY_MS)
      ) {
        // The server that answers may be lagging, and just after an election no server answers at all.
        for (const entry of await bus.readEntries(KMS_STATE_STREAM, seenSeq).catch(() => [])) {
          seenSeq = entry.seq;
          if (entry.subject === KMS_SNAPSHOT_SUBJECT) newest = entry;
        }
        if (seenSeq >= barrierSeq) return newest;
      }
      throw new ColonnadeError('unavailable', `the stream ${KMS_STATE_STREAM} cannot be read now`);
    },
    async swap(sealed) {
      const payload = encode(zSealedSnapshot, sealed);
      return (await bus.appendEntry(KMS_SNAPSHOT_SUBJECT, payload, newest?.seq ?? 0)) !== undefined;
    },
  };
}

/**
 * Decodes the snapshot in a message.
 * @throws ColonnadeError `misconfigured` if there is no message
 */
export function decodeSnapshot(message: BucketEntry | undefined): SealedSnapshot {
  if (message !== undefined)
    return decodeEntry(`the message in ${KMS_STATE_STREAM}`, zSealedSnapshot, message.payload);
  const fix = 'fill it with `node scripts/kms-state.ts to-stream`, or with `new` in a new installation';
  throw new ColonnadeError('misconfigured', `the stream ${KMS_STATE_STREAM} is empty: ${fix}`, {
    reason: 'not_set_up',
  });
}
