import { open, stat } from 'node:fs/promises';
import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import {
  asJson,
  orderedText,
  parseValue,
  readTyped,
  type Typed,
  type Value,
  ValueError,
} from '@colonnade/value';
import { refuseFile, usageError } from '../errors.ts';
import { pointOut } from '../terminal/input.ts';
import type { Output } from '../terminal/output.ts';

/** What is imported. A file can be opened as often as needed, standard input once. */
export type ImportSource = {
  format: 'yaml' | 'json';
  open(): Promise<AsyncIterable<Uint8Array>>;
  /** Describes a line, for a source whose lines the user has never seen. */
  describe?: (line: number) => string;
};

/** A JSON list is read whole. Lines of records need no memory. */
const MAX_LIST_BYTES = 64 * 1024 * 1024;

/**
 * Opens a file of records. The API takes JSON with a record a line; a list, as jq and editors write it, becomes such lines here.
 * @param file `-`: standard input
 * @throws ColonnadeError `misconfigured` for what holds no records | `value_invalid` with the place of the fault | `too_large`
 */
export async function openRecords(
  out: Output,
  file: string,
  format: ImportSource['format'],
): Promise<ImportSource> {
  const chunks = (await openFile(file))[Symbol.asyncIterator]();
  const begun: Uint8Array[] = [];
  let text = '';
  while (isBlank(text, format)) {
    const next = await chunks.next().catch(refuseFile(file));
    if (next.done) throw usageError(`${file === '-' ? 'standard input' : file} holds no record`);
    begun.push(next.value);
    text = Buffer.from(next.value).toString();
  }
  let isBegun = true;
  const source: ImportSource = {
    format,
    async open() {
      // The bytes that were already read come first, since a pipe gives them only once.
      if (!isBegun) return await openFile(file);
      isBegun = false;
      return joined(begun, chunks);
    },
  };
  if (format === 'json' && text.trimStart().startsWith('['))
    return await listSource(out, file, await source.open());
  if (format === 'json' && /^\s*(?:\/[/*]|#)/u.test(text)) {
    const line = text.slice(0, text.search(/\S/u)).split('\n').length;
    throw new ColonnadeError('value_invalid', `${file}: JSON has no comments (line ${line})`);
  }
  if (format === 'json' && /^\s*\{(?:[^\n]*[,{[])?[ \t\r]*\n/u.test(text))
    throw usageError(`${file}: a record spans several lines; put each record on one line: jq -c . FILE`);
  // A pipe can be read only once.
  if (file !== '-' && (await stat(file)).isFile()) checkCount(file, await countRecords(file, format));
  return source;
}

/** Refuses at once what pillar-api would refuse only after it has compared all other records. @throws ColonnadeError `too_large` */
export function checkCount(where: string, records: number): void {
  if (records <= LIMITS.importRecords) return;
  const why = `${where} has ${records} records, and an import takes ${LIMITS.importRecords}`;
  throw new ColonnadeError('too_large', `${why}; split it. Nothing was sent`);
}

/** Counts only the lines that surely stand for a record, so the file may have more. */
async function countRecords(file: string, format: ImportSource['format']): Promise<number> {
  const start = format === 'json' ? /^\s*\{/u : /^kind:/u;
  await using handle = await open(file).catch(refuseFile(file));
  let records = 0;
  for await (const line of handle.readLines()) if (start.test(line)) records += 1;
  return records;
}

async function openFile(file: string): Promise<AsyncIterable<Uint8Array>> {
  if (file === '-') return process.stdin;
  const handle = await open(file).catch(refuseFile(file));
  if (!(await handle.stat()).isDirectory()) return handle.createReadStream();
  await handle.close();
  throw usageError(`${file} is a folder`);
}

/** In YAML comments and the marks between documents are nothing either. */
function isBlank(text: string, format: ImportSource['format']): boolean {
  const blank = format === 'yaml' ? /^\s*(?:#.*|---\s*)?$/u : /^\s*$/u;
  return text.split('\n').every((line) => blank.test(line));
}

async function* joined(first: readonly Uint8Array[], rest: AsyncIterator<Uint8Array>) {
  yield* first;
  for (let next = await rest.next(); !next.done; next = await rest.next()) yield next.value;
}

/** @throws ColonnadeError `misconfigured` | `value_invalid` | `too_large` */
async function listSource(
  out: Output,
  file: string,
  content: AsyncIterable<Uint8Array>,
): Promise<ImportSource> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of content) {
    size += chunk.length;
    if (size > MAX_LIST_BYTES) {
      const why = `${file}: a JSON list of more than ${MAX_LIST_BYTES} bytes`;
      throw new ColonnadeError('too_large', `${why}; make it one record a line: jq -c '.[]' FILE`);
    }
    chunks.push(chunk);
  }
  const bytes = Buffer.concat(chunks);
  const list = readList(file, bytes);
  if (list === undefined) return { format: 'json', open: async () => each([bytes]) };
  const records = list.value as readonly Value[];
  checkCount(file, records.length);
  pointOut(out, file, list, 'perhaps');
  if (records.length === 0) throw usageError(`${file} holds no record`);
  const lines = records.map((one) => Buffer.from(`${orderedText(one)}\n`));
  return { format: 'json', open: async () => each(lines), describe: String };
}

async function* each(chunks: readonly Uint8Array[]) {
  yield* chunks;
}

/** @returns undefined for lines each of which is a list. The API takes them as they are. */
function readList(file: string, bytes: Buffer): Typed | undefined {
  const limits = { maxBytes: MAX_LIST_BYTES, maxDepth: LIMITS.messageDepth + 1 };
  try {
    return readTyped(bytes, asJson, limits);
  } catch (thrown) {
    if (!(thrown instanceof ValueError)) throw thrown;
    const end = bytes.indexOf('\n');
    if (end > 0 && isJson(bytes.subarray(0, end))) return undefined;
    throw new ColonnadeError('value_invalid', `${file}: ${thrown.message}`, { cause: thrown });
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
