import { randomUUID } from 'node:crypto';
import { mkdir, readdir, readFile, rm } from 'node:fs/promises';
import path from 'node:path';
import { replaceFile } from '@colonnade/service-kit/replace-file';

export type SpoolItem = { subject: string; msgId: string; payload: Uint8Array };

export type SpoolWatcher = {
  /** Messages that NATS has not taken yet. */
  pending(count: number): void;
  /** Given up, because there are too many or the disk has no room. */
  lost(count: number, error?: unknown): void;
};

/** Messages for NATS that survive its outage and a restart. Each is on disk from `put` until the stream has it. */
export type Spool = {
  /** Never throws: a rotation does not stop because nobody can be told of it. */
  put(items: readonly SpoolItem[]): Promise<void>;
  /** Publishes the waiting messages in their order, until none is left or until the signal. @throws what `publish` throws */
  drain(signal: AbortSignal): Promise<void>;
};

type Batch = { file: string | undefined; items: readonly SpoolItem[] };
const MAX_PENDING = 50_000;
const DRAFT = '.draft';

/**
 * @param publish resolves once the stream has acknowledged the message; called in order, again after a failure
 * @param wake wakes the job that calls `drain`
 * @throws what the file system throws when the folder cannot be made
 */
export async function openSpool(
  dir: string,
  publish: (item: SpoolItem) => Promise<void>,
  watcher: SpoolWatcher,
  wake: () => void,
): Promise<Spool> {
  await mkdir(dir, { recursive: true, mode: 0o700 });
  const batches: Batch[] = await readBatches(dir);
  let pending = batches.reduce((sum, { items }) => sum + items.length, 0);
  let sequence = Date.now() * 1000;
  watcher.pending(pending);

  const count = (change: number) => {
    pending += change;
    watcher.pending(pending);
  };
  return {
    async put(items) {
      if (items.length === 0) return;
      if (pending + items.length > MAX_PENDING) return watcher.lost(items.length);
      sequence = Math.max(sequence + 1, Date.now() * 1000);
      const file = path.join(dir, `${sequence}-${randomUUID().slice(0, 8)}.json`);
      // Without room on the disk it is kept in memory at least.
      const kept = await writeBatch(file, items).then(
        () => file,
        (thrown: unknown) => watcher.lost(0, thrown) as undefined,
      );
      batches.push({ file: kept, items });
      count(items.length);
      wake();
    },
    async drain(signal) {
      for (let [batch] = batches; batch !== undefined && !signal.aborted; [batch] = batches) {
        for (const item of batch.items) await publish(item);
        if (batch.file !== undefined) await rm(batch.file, { force: true });
        batches.shift();
        count(-batch.items.length);
      }
    },
  };
}

/** Whole or not at all, and there after a power cut. */
async function writeBatch(file: string, items: readonly SpoolItem[]): Promise<void> {
  const rows = items.map(({ subject, msgId, payload }) => ({
    subject,
    msgId,
    payload: Buffer.from(payload).toString('base64'),
  }));
  await replaceFile(file, JSON.stringify(rows), { mode: 0o600, draft: `${file}${DRAFT}` });
}

/** What an earlier process has left, oldest first. A file that cannot be read is left where it is. */
async function readBatches(dir: string): Promise<Batch[]> {
  const names = (await readdir(dir)).sort();
  await Promise.all(
    names.filter((n) => n.endsWith(DRAFT)).map((n) => rm(path.join(dir, n), { force: true })),
  );
  const batches: Batch[] = [];
  for (const name of names.filter((n) => /^\d+-[0-9a-f]+\.json$/u.test(n))) {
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
      // Not ours, or from another version: a person may want to see it.
    }
  }
  return batches;
}
