import { createHash, hash, randomBytes } from 'node:crypto';
import { open, stat } from 'node:fs/promises';
import {
  computeKeptFileDigest,
  computeNextChainHead,
  formatHeader,
  formatRecord,
  getNextRotationStamp,
  JOURNAL_FORMAT,
  type KeptFile,
  type LogFileNames,
  toKeptSegment,
} from '@colonnade/audit-log';
import { FILE_MODE, inheritFileMode, writeAt } from '../disk.ts';
import type { Origin } from './plan.ts';
import { type KeptRecord, type LatestSizes, measureRecord, sumSizes } from './records.ts';

const FLUSH_BYTES = 1024 * 1024;
const LINE_END = Buffer.from('\n');

/** Writes and syncs a new kept file and its journal. They count only once an index lists them. */
export async function writeKeptFile(
  names: LogFileNames,
  origin: Origin,
  records: AsyncIterable<KeptRecord>,
): Promise<{ file: KeptFile; latest: LatestSizes }> {
  const name = `${getNextRotationStamp([], origin.rotated_ms)}-${randomBytes(8).toString('hex')}.jsonl`;
  const segment = toKeptSegment(names, { name });
  await using log = await createHashedFile(segment.log, names.journal);
  await using journal = await createHashedFile(segment.journal, names.journal);
  // Cursors and caches identify a file by its header and its heads, so each file's chain starts from its unique name.
  let head = hash('sha256', name, 'hex');
  const header = { stream: origin.stream, seq: origin.from_seq - 1, stored_at_ns: '0', head };
  await journal.add(formatHeader({ ...header, format: JOURNAL_FORMAT, inode: '', previous: 'kept' }));
  const latest = new Map<string, number>();
  const totals = { lines: 0, bytes: 0 };
  let end = 0;
  for await (const { record, bytes, latestKey } of markMessageEnds(records)) {
    head = computeNextChainHead(head, record, bytes);
    end += bytes.length + 1;
    await log.add(Buffer.concat([bytes, LINE_END]));
    await journal.add(formatRecord({ ...record, end, head }));
    totals.lines += 1;
    totals.bytes += measureRecord(bytes);
    if (latestKey !== undefined) latest.set(latestKey, measureRecord(bytes));
  }
  const sha256 = computeKeptFileDigest(await log.finish(), await journal.finish());
  return { file: { ...origin, ...totals, name, sha256, latest_bytes: sumSizes(latest) }, latest };
}

/** Gives the kind `e` to the last record that is kept of each message, and `p` to the others. */
async function* markMessageEnds(records: AsyncIterable<KeptRecord>): AsyncGenerator<KeptRecord> {
  const mark = (kept: KeptRecord, next?: KeptRecord): KeptRecord => {
    if (kept.record.kind === 'g') return kept;
    const isLast = next?.record.seq !== kept.record.seq || next.record.kind === 'g';
    return { ...kept, record: { ...kept.record, kind: isLast ? 'e' : 'p' } };
  };
  let previous: KeptRecord | undefined;
  for await (const kept of records) {
    if (previous !== undefined) yield mark(previous, kept);
    previous = kept;
  }
  if (previous !== undefined) yield mark(previous);
}

/** @param model the file whose permissions the new one gets */
async function createHashedFile(file: string, model: string) {
  const handle = await open(file, 'wx', FILE_MODE);
  const hasher = createHash('sha256');
  const pending: Buffer[] = [];
  let writtenBytes = 0;
  let pendingBytes = 0;
  const flush = async () => {
    const data = Buffer.concat(pending.splice(0));
    hasher.update(data);
    await writeAt(handle, data, writtenBytes);
    writtenBytes += data.length;
    pendingBytes = 0;
  };
  return {
    async add(data: Buffer | string): Promise<void> {
      pending.push(typeof data === 'string' ? Buffer.from(data) : data);
      pendingBytes += data.length;
      if (pendingBytes >= FLUSH_BYTES) await flush();
    },
    /** Returns the file's SHA-256 digest. */
    async finish(): Promise<string> {
      await flush();
      await inheritFileMode(handle, await stat(model));
      await handle.sync();
      return hasher.digest('hex');
    },
    [Symbol.asyncDispose]: () => handle.close(),
  };
}
