import { open } from 'node:fs/promises';
import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import { orderedText, parseValue, type Value, ValueError } from '@colonnade/value';
import { refuseFile, usageError } from '../errors.ts';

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
export async function openRecords(file: string, format: ImportSource['format']): Promise<ImportSource> {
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
  if (format === 'yaml') return source;
  if (text.trimStart().startsWith('[')) return await listSource(file, await source.open());
  if (/^\s*\{(?:[^\n]*[,{[])?[ \t\r]*\n/u.test(text))
    throw usageError(`${file}: a record spans several lines; put each record on one line: jq -c . FILE`);
  return source;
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
async function listSource(file: string, content: AsyncIterable<Uint8Array>): Promise<ImportSource> {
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
  const records = readList(file, bytes);
  if (records === undefined) return { format: 'json', open: async () => each([bytes]) };
  if (records.length === 0) throw usageError(`${file} holds no record`);
  const lines = records.map((one) => Buffer.from(`${orderedText(one)}\n`));
  return { format: 'json', open: async () => each(lines), describe: String };
}

async function* each(chunks: readonly Uint8Array[]) {
  yield* chunks;
}

/** @returns undefined for lines each of which is a list. The API takes them as they are. */
function readList(file: string, bytes: Buffer): readonly Value[] | undefined {
  const limits = { maxBytes: MAX_LIST_BYTES, maxDepth: LIMITS.messageDepth + 1 };
  try {
    return parseValue(bytes, limits) as readonly Value[];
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
