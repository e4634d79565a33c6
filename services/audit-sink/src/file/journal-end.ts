import { type FileHandle, open } from 'node:fs/promises';
import {
  JOURNAL_FORMAT,
  type JournalHeader,
  type JournalRecord,
  openJournal,
  parseHeader,
  parseRecord,
} from '@colonnade/audit-log';
import { ColonnadeError } from '@colonnade/contracts';

export type JournalEnd = {
  header: JournalHeader;
  /** The last complete record, or undefined if the journal has only a header. */
  last: JournalRecord | undefined;
  /** The byte offset at which the last complete record ends. */
  size: number;
};

const HEADER_MAX_BYTES = 4096;
const TAIL_BYTES = 64 * 1024;

/**
 * Reads a journal's header and last complete record, ignoring any partial record after it.
 * @returns undefined if the file does not exist or its header is incomplete
 * @throws ColonnadeError `misconfigured` if the file is not a journal
 */
export async function readJournalEnd(file: string): Promise<JournalEnd | undefined> {
  const handle = await open(file, 'r').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined;
    throw error;
  });
  if (handle === undefined) return undefined;
  await using _close = handle;
  const { size } = await handle.stat();
  const head = await readRange(handle, 0, Math.min(size, HEADER_MAX_BYTES));
  const headerEnd = head.indexOf(0x0a) + 1;
  if (headerEnd === 0) return undefined;
  const header = readHeader(file, head.toString('utf8', 0, headerEnd - 1));
  return { header, ...(await readLastRecord(handle, headerEnd, size)) };
}

function readHeader(file: string, line: string): JournalHeader {
  try {
    return parseHeader(line);
  } catch (cause) {
    throw new ColonnadeError(
      'misconfigured',
      `${file} is not an audit log journal in the format ${JOURNAL_FORMAT}; move it and its log to another folder`,
      {
        cause,
      },
    );
  }
}

/** Searches backward in increasingly large chunks for a record that completes its message. */
async function readLastRecord(handle: FileHandle, from: number, size: number) {
  for (let length = TAIL_BYTES; ; length *= 4) {
    const start = Math.max(from, size - length);
    const text = (await readRange(handle, start, size - start)).toString('latin1');
    let end = text.lastIndexOf('\n');
    while (end >= 0) {
      const begin = text.lastIndexOf('\n', end - 1);
      // This line may start before the chunk, so read a larger chunk instead of parsing a fragment.
      if (begin < 0 && start > from) break;
      const last = parseRecord(text.slice(begin + 1, end));
      if (last !== undefined && last.kind !== 'p') return { last, size: start + end + 1 };
      end = end === 0 ? -1 : begin;
    }
    if (start === from) return { last: undefined, size: from };
  }
}

async function readRange(handle: FileHandle, position: number, length: number): Promise<Buffer> {
  const buffer = Buffer.alloc(length);
  let offset = 0;
  while (offset < length) {
    const { bytesRead } = await handle.read(buffer, offset, length - offset, position + offset);
    if (bytesRead === 0) break;
    offset += bytesRead;
  }
  return buffer.subarray(0, offset);
}

/**
 * Finds the lines that a journal lists but its log no longer has.
 * @param size the current size of the log in bytes
 * @returns undefined if no stream records were lost
 */
export async function readLostRecordRange(
  journal: string,
  size: number,
): Promise<{ from: number; to: number; count: number } | undefined> {
  let lost: { from: number; to: number; count: number } | undefined;
  const { records } = await openJournal(journal);
  for await (const record of records) {
    if (record === undefined || record.end <= size || record.kind === 's' || record.kind === 'g') continue;
    lost = { from: lost?.from ?? record.seq, to: record.seq, count: (lost?.count ?? 0) + 1 };
  }
  return lost;
}
