import { randomUUID } from 'node:crypto';
import { mkdir, readdir, readFile, rm } from 'node:fs/promises';
import path from 'node:path';
import { replaceFile } from '@colonnade/service-kit/replace-file';

export type SpoolItem = { subject: string; msgId: string; payload: Uint8Array };

export type SpoolTelemetry = {
  /** Reports the number of messages that NATS has not accepted yet. */
  pending(count: number): void;
  /** Reports messages dropped because the spool is full. A failed disk write is reported with a count of 0. */
  lost(count: number, error?: unknown): void;
};

/**
 * A queue for NATS messages that survives outages and restarts. Each message stays on disk from `put` until the stream
 * has stored it.
 */
export type Spool = {
  /** Never throws, because a failure to report a rotation must not stop it. */
  put(items: readonly SpoolItem[]): Promise<void>;
  /**
   * Publishes pending messages in order until none are left or the signal is aborted.
   * @throws any error from `publish`
   */
  drain(signal: AbortSignal): Promise<void>;
};

type Batch = { file: string | undefined; items: readonly SpoolItem[] };
const MAX_PENDING = 50_000;
const DRAFT_SUFFIX = '.draft';

/**
 * @param publish resolves once the stream has acknowledged the message. It is called in order, and again after a
 * failure.
 * @param wake wakes the job that calls `drain`
 * @throws the file system's error if the folder cannot be created
 */
export async function openSpool(
  dir: string,
  publish: (item: SpoolItem) => Promise<void>,
  telemetry: SpoolTelemetry,
  wake: () => void,
): Promise<Spool> {
  await mkdir(dir, { recursive: true, mode: 0o700 });
  const batches: Batch[] = await readBatches(dir);
  let pendingCount = batches.reduce((sum, { items }) => sum + items.length, 0);
  let sequence = Date.now() * 1000;
  telemetry.pending(pendingCount);

  const adjustPending = (delta: number) => {
    pendingCount += delta;
    telemetry.pending(pendingCount);
  };
  return {
    async put(items) {
      if (items.length === 0) return;
      if (pendingCount + items.length > MAX_PENDING) return telemetry.lost(items.length);
      sequence = Math.max(sequence + 1, Date.now() * 1000);
      const file = path.join(dir, `${sequence}-${randomUUID().slice(0, 8)}.json`);
      // If the disk is full, at least keep the batch in memory.
      const writtenFile = await writeBatch(file, items).then(
        () => file,
        (error: unknown) => telemetry.lost(0, error) as undefined,
      );
      batches.push({ file: writtenFile, items });
      adjustPending(items.length);
      wake();
    },
    async drain(signal) {
      for (let [batch] = batches; batch !== undefined && !signal.aborted; [batch] = batches) {
        for (const item of batch.items) await publish(item);
        if (batch.file !== undefined) await rm(batch.file, { force: true });
        batches.shift();
        adjustPending(-batch.items.length);
      }
    },
  };
}

/** Writes atomically and durably, so that the batch survives a power failure. */
async function writeBatch(file: string, items: readonly SpoolItem[]): Promise<void> {
  const rows = items.map(({ subject, msgId, payload }) => ({
    subject,
    msgId,
    payload: Buffer.from(payload).toString('base64'),
  }));
  await replaceFile(file, JSON.stringify(rows), { mode: 0o600, draft: `${file}${DRAFT_SUFFIX}` });
}

/** Reads the batches left by an earlier process, oldest first. Unreadable files are left in place. */
async function readBatches(dir: string): Promise<Batch[]> {
  const names = (await readdir(dir)).sort();
  await Promise.all(
    names
      .filter((fileName) => fileName.endsWith(DRAFT_SUFFIX))
      .map((fileName) => rm(path.join(dir, fileName), { force: true })),
  );
  const batches: Batch[] = [];
  for (const name of names.filter((fileName) => /^\d+-[0-9a-f]+\.json$/u.test(fileName))) {
    const file = path.join(dir, name);
    try {
      const rows = JSON.parse(await readFile(file, 'utf8')) as {
        subject: string;
        msgId: string;
        payload: string;
      }[];
      batches.push({
        file,
        items: rows.map((row) => ({ ...row, payload: Buffer.from(row.payload, 'base64') })),
      });
    } catch {
      // The file belongs to another program or version, so leave it for an operator to examine.
    }
  }
  return batches;
}
