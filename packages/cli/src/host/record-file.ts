import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import { decodeTextStream } from '@colonnade/contracts/text-file';
import { pauseProgress } from '@colonnade/service-kit/progress';
import {
  asJson,
  type ParsedInput,
  parseUserInput,
  parseValue,
  stringifyOrdered,
  type Value,
  ValueError,
} from '@colonnade/value';
import { createFileErrorHandler, usageError } from '../errors.ts';
import { describeSource, warnAboutRespellings } from '../terminal/input.ts';
import type { Output } from '../terminal/output.ts';

/** The input to an import. A file can be opened repeatedly, but standard input only once. */
export type ImportSource = {
  format: 'yaml' | 'json';
  open(): Promise<AsyncIterable<Uint8Array>>;
  /** Describes a line of a generated source, whose line numbers would mean nothing to the user. */
  describe?: (line: number) => string;
};

/** A JSON list must be read into memory, whereas one record per line can be streamed. */
const MAX_LIST_BYTES = 64 * 1024 * 1024;

/**
 * Opens a file of records. The API takes one JSON record per line, so a JSON list is converted to that form here.
 * @param file a path, or `-` for standard input
 * @throws ColonnadeError `misconfigured` if there are no records | `value_invalid` with the error's location |
 * `too_large`
 */
export async function openRecordFile(
  out: Output,
  file: string,
  format: ImportSource['format'],
): Promise<ImportSource> {
  const chunks = (await openFile(file))[Symbol.asyncIterator]();
  const peekedChunks: Uint8Array[] = [];
  let text = '';
  while (isBlank(text, format)) {
    const next = await chunks.next();
    if (next.done) throw usageError(`${describeSource(file)} contains no records`);
    peekedChunks.push(next.value);
    text = Buffer.from(next.value).toString();
  }
  let isFirstOpen = true;
  const source: ImportSource = {
    format,
    async open() {
      // On the first open, replay the bytes already read, because a pipe delivers them only once.
      if (!isFirstOpen) return await openFile(file);
      isFirstOpen = false;
      return concatChunks(peekedChunks, chunks);
    },
  };
  if (format === 'json' && text.trimStart().startsWith('['))
    return await openJsonList(out, file, await source.open());
  if (format === 'json' && /^\s*(?:\/[/*]|#)/u.test(text)) {
    const line = text.slice(0, text.search(/\S/u)).split('\n').length;
    throw new ColonnadeError('value_invalid', `${file}: JSON does not allow comments (line ${line})`);
  }
  if (format === 'json' && /^\s*\{(?:[^\n]*[,{[])?[ \t\r]*\n/u.test(text))
    throw usageError(`${file}: a record spans several lines; put each record on one line: jq -c . FILE`);
  // A pipe can be read only once.
  if (file !== '-' && (await stat(file)).isFile())
    assertRecordCountWithinLimit(file, await countRecords(file, format));
  return source;
}

/**
 * Rejects an import with too many records up front, because pillar-api would reject it only after processing records up
 * to the limit.
 * @throws ColonnadeError `too_large`
 */
export function assertRecordCountWithinLimit(label: string, recordCount: number): void {
  if (recordCount <= LIMITS.importRecords) return;
  const reason = `${label} has ${recordCount} records, but an import is limited to ${LIMITS.importRecords}`;
  throw new ColonnadeError('too_large', `${reason}; split it. Nothing was sent`);
}

/** Returns a lower bound, because it counts only the lines that definitely belong to separate records. */
async function countRecords(file: string, format: ImportSource['format']): Promise<number> {
  const start = format === 'json' ? /^\s*\{/u : /^kind:/u;
  const lines = createInterface({ input: Readable.from(await openFile(file)), crlfDelay: Infinity });
  let records = 0;
  for await (const line of lines) if (start.test(line)) records += 1;
  return records;
}

/** Returns the file's text in UTF-8, which is what the API takes. */
async function openFile(file: string): Promise<AsyncIterable<Uint8Array>> {
  if (file !== '-' && (await stat(file).catch(createFileErrorHandler(file))).isDirectory())
    throw usageError(`${file} is a folder`);
  return readAsUtf8(file);
}

async function* readAsUtf8(file: string): AsyncGenerator<Uint8Array> {
  try {
    // Callers may stop halfway, and an abandoned FileHandle would end the process when it is garbage-collected.
    const chunks = file === '-' ? process.stdin : createReadStream(file);
    // The program that pipes the records may first ask for a passphrase.
    using pause = pauseProgress();
    const isTyped = file === '-' && process.stdin.isTTY;
    for await (const text of decodeTextStream(chunks, describeSource(file))) {
      if (!isTyped) pause[Symbol.dispose]();
      if (text !== '') yield Buffer.from(text);
    }
  } catch (error) {
    if (error instanceof ColonnadeError) throw error;
    createFileErrorHandler(file)(error as NodeJS.ErrnoException);
  }
}

/** In YAML, comments and document separators also count as blank. */
function isBlank(text: string, format: ImportSource['format']): boolean {
  const blank = format === 'yaml' ? /^\s*(?:#.*|---\s*)?$/u : /^\s*$/u;
  return text.split('\n').every((line) => blank.test(line));
}

async function* concatChunks(first: readonly Uint8Array[], rest: AsyncIterator<Uint8Array>) {
  yield* first;
  for (let next = await rest.next(); !next.done; next = await rest.next()) yield next.value;
}

/** @throws ColonnadeError `misconfigured` | `value_invalid` | `too_large` */
async function openJsonList(
  out: Output,
  file: string,
  content: AsyncIterable<Uint8Array>,
): Promise<ImportSource> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of content) {
    size += chunk.length;
    if (size > MAX_LIST_BYTES) {
      const reason = `${file}: the JSON list is larger than ${MAX_LIST_BYTES} bytes`;
      throw new ColonnadeError('too_large', `${reason}; convert it to one record per line: jq -c '.[]' FILE`);
    }
    chunks.push(chunk);
  }
  const bytes = Buffer.concat(chunks);
  const list = readList(file, bytes);
  if (list === undefined) return { format: 'json', open: async () => toAsyncIterable([bytes]) };
  const records = list.value as readonly Value[];
  assertRecordCountWithinLimit(file, records.length);
  warnAboutRespellings(out, file, list, 'perhaps');
  if (records.length === 0) throw usageError(`${file} contains no records`);
  const lines = records.map((record) => Buffer.from(`${stringifyOrdered(record)}\n`));
  return { format: 'json', open: async () => toAsyncIterable(lines), describe: String };
}

async function* toAsyncIterable(chunks: readonly Uint8Array[]) {
  yield* chunks;
}

/** @returns undefined if each line is a separate list, which the API accepts as is */
function readList(file: string, bytes: Buffer): ParsedInput | undefined {
  const limits = { maxBytes: MAX_LIST_BYTES, maxDepth: LIMITS.messageDepth + 1 };
  try {
    return parseUserInput(bytes, asJson, limits);
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    const end = bytes.indexOf('\n');
    if (end > 0 && isJson(bytes.subarray(0, end))) return undefined;
    throw new ColonnadeError('value_invalid', `${file}: ${error.message}`, { cause: error });
  }
}

function isJson(bytes: Buffer): boolean {
  try {
    parseValue(bytes);
    return true;
  } catch {
    return false;
  }
}
