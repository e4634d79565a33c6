import {
  ColonnadeError,
  type EstateFileRecord,
  type FilesHeader,
  formatQuantity,
  LIMITS,
  zEstateFileRecord,
} from '@colonnade/contracts';
import { readRecords } from '../bulk/read-records.ts';

/** A record and its line in the request. */
export type RecordWithLine<R = EstateFileRecord> = { line: number; record: R };

/** The body of a plan or apply request. Its records are read only after the caller is authorized. */
export type UploadedFiles = { head: FilesHeader; readRest(): Promise<RecordWithLine[]> };

/** @throws ColonnadeError `unprocessable` | `too_large`, as does `readRest` */
export async function openUploadedFiles(stream: AsyncIterable<Uint8Array>): Promise<UploadedFiles> {
  const entries = readValidRecords(limitSize(stream));
  const { value: first } = await entries.next();
  if (first?.record.kind !== 'head') throw createInvalidBodyError('the first record must have kind "head"');
  const head = first.record;
  return {
    head,
    async readRest() {
      const records: RecordWithLine[] = [];
      for await (const { line, record } of entries) {
        if (record.kind === 'head')
          throw createInvalidBodyError(`line ${line}: only the first record may have kind "head"`);
        records.push({ line, record });
      }
      if (records.length === head.records) return records;
      throw createInvalidBodyError(
        `the head record declares ${formatQuantity(head.records, 'record')}, but the request has ${records.length}`,
      );
    },
  };
}

async function* readValidRecords(
  stream: AsyncIterable<Uint8Array>,
): AsyncGenerator<RecordWithLine<EstateFileRecord | FilesHeader>, undefined> {
  for await (const result of readRecords(stream, 'json', zEstateFileRecord)) {
    if ('fault' in result) throw createInvalidBodyError(`line ${result.line}: ${result.fault.message}`);
    yield { line: result.line, record: result.record };
  }
}

/** Limits the body size. All records stay in memory, because an apply may have to plan again. */
async function* limitSize(stream: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const chunk of stream) {
    bytes += chunk.byteLength;
    if (bytes > LIMITS.planBytes)
      throw new ColonnadeError(
        'too_large',
        `the files exceed ${LIMITS.planBytes} bytes; split the repository`,
      );
    yield chunk;
  }
}

function createInvalidBodyError(reason: string): ColonnadeError {
  return new ColonnadeError('unprocessable', reason);
}
