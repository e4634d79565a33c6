import { TextDecoder } from 'node:util';
import {
  type BulkFormat,
  type BulkRecord,
  ColonnadeError,
  decodeTree,
  formatQuantity,
  LIMITS,
} from '@colonnade/contracts';
import { yieldIfBusy } from '@colonnade/service-kit/scheduling';
import {
  asJson,
  asOutlineYaml,
  isMapping,
  isUtf16,
  type NormalizedScalar,
  orderedEntries,
  type ParsedInput,
  parseUserInput,
  toOrderedObject,
  type Value,
  ValueError,
  type YamlOmission,
} from '@colonnade/value';
import { describeFieldPath, outlineToValue } from '@colonnade/value/outline';
import type { z } from 'zod';

/** The reader's findings for one record. Line numbers refer to the whole file. */
export type RecordParseFindings = Partial<Pick<ParsedInput, 'respellings' | 'omissions'>>;

/** A record or its error. `line` is the 1-based line it starts on. */
export type RecordReadResult<R = BulkRecord> = { line: number } & (
  | ({ record: R } & RecordParseFindings)
  | { fault: ColonnadeError }
);

/**
 * Reads a stream of records: YAML documents separated by `---`, or one JSON value per line. A document may also be a
 * list of records. An invalid record yields its error, and reading continues.
 * @throws ColonnadeError `too_large` | `bad_request` (not UTF-8) if the rest of the stream cannot be read
 */
export async function* readRecords<R>(
  stream: AsyncIterable<Uint8Array>,
  format: BulkFormat,
  schema: z.ZodType<R>,
): AsyncGenerator<RecordReadResult<R>> {
  for await (const group of readRecordGroups(stream, format, schema)) yield* group;
}

/** Like `readRecords`, but yields groups of up to one staging batch. Groups of large records are smaller. */
export async function* readRecordGroups<R>(
  stream: AsyncIterable<Uint8Array>,
  format: BulkFormat,
  schema: z.ZodType<R>,
): AsyncGenerator<RecordReadResult<R>[]> {
  const group: RecordReadResult<R>[] = [];
  let count = 0;
  let chars = 0;
  try {
    for await (const { text, line } of format === 'yaml'
      ? splitDocuments(splitLines(stream))
      : splitLines(stream)) {
      if (text.trim() === '') continue;
      chars += mightHaveAliases(text, format) ? LIMITS.importRecordBytes : text.length;
      for (const result of parseRecords(text, line, format, schema)) {
        count += 1;
        if (count > LIMITS.importRecords)
          throw createTooLargeError(`it has more than ${LIMITS.importRecords} records`);
        group.push(result);
        if (group.length < LIMITS.importStageRows && chars < LIMITS.importRecordBytes) continue;
        yield group.splice(0);
        chars = 0;
      }
      await yieldIfBusy();
    }
  } finally {
    // Yield the records read so far before any error propagates.
    if (group.length > 0) yield group;
  }
}

/**
 * Whether a document may contain YAML aliases, which can make a short document use as much memory as the largest one
 * allowed.
 */
function mightHaveAliases(text: string, format: BulkFormat): boolean {
  return format === 'yaml' && text.includes('&') && text.includes('*');
}

type TextSegment = { text: string; line: number };

async function* splitLines(stream: AsyncIterable<Uint8Array>): AsyncGenerator<TextSegment> {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  let bytes = 0;
  let rest = '';
  let line = 1;
  for await (const chunk of stream) {
    bytes += chunk.byteLength;
    if (bytes > LIMITS.importBytes) throw createTooLargeError(`it has more than ${LIMITS.importBytes} bytes`);
    const lines = (rest + decode(decoder, line, chunk)).split('\n');
    rest = lines.pop() ?? '';
    if (rest.length > LIMITS.importRecordBytes) throw createRecordTooLargeError(line + lines.length);
    for (const text of lines) yield { text, line: line++ };
  }
  yield { text: rest + decode(decoder, line), line };
}

function decode(decoder: TextDecoder, line: number, chunk?: Uint8Array): string {
  try {
    return chunk === undefined ? decoder.decode() : decoder.decode(chunk, { stream: true });
  } catch {
    if (line === 1 && chunk !== undefined && isUtf16(chunk))
      throw new ColonnadeError('bad_request', 'the body is UTF-16; save it as UTF-8');
    throw new ColonnadeError('bad_request', `the body is not UTF-8 (in line ${line} or soon after it)`);
  }
}

/** Splits YAML into documents at each line that starts with `---`, which YAML allows only as a separator. */
async function* splitDocuments(lines: AsyncIterable<TextSegment>): AsyncGenerator<TextSegment> {
  let document: string[] = [];
  let chars = 0;
  let firstLine = 1;
  for await (const { text, line } of lines) {
    if (/^---(?:\s|$)/u.test(text) && document.length > 0) {
      // Keep the final newline, which may be part of a block scalar.
      yield { text: `${document.join('\n')}\n`, line: firstLine };
      document = [];
      chars = 0;
    }
    if (document.length === 0) firstLine = line;
    document.push(text);
    chars += text.length + 1;
    if (chars > LIMITS.importRecordBytes) throw createRecordTooLargeError(firstLine);
  }
  yield { text: document.join('\n'), line: firstLine };
}

function* parseRecords<R>(
  text: string,
  line: number,
  format: BulkFormat,
  schema: z.ZodType<R>,
): Generator<RecordReadResult<R>> {
  let parsed: ParsedInput;
  try {
    const limits = { maxDepth: LIMITS.messageDepth, maxBytes: LIMITS.importRecordBytes };
    parsed = parseUserInput(text, format === 'yaml' ? asOutlineYaml : asJson, limits);
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    const reason = error.message.replace(/ \(line \d+, column \d+\)$/u, '');
    const position = `line ${line + (error.line ?? 1) - 1}, column ${error.column ?? 1}`;
    yield {
      line,
      fault: new ColonnadeError('bad_request', `invalid ${format.toUpperCase()} at ${position}: ${reason}`),
    };
    return;
  }
  const tree = parsed.value;
  // Comments before the first `---` form an empty YAML document.
  if (tree === null && format === 'yaml') return;
  const isList = Array.isArray(tree);
  // Respellings in JSON have no path, so they all go to the first record on the line.
  const groupByRecord = <T extends YamlOmission | NormalizedScalar>(findings: readonly T[]) =>
    Map.groupBy(
      findings.map((finding) => ({ ...finding, line: line + finding.line - 1 })),
      ({ path }) => (isList ? (path?.[0] ?? 0) : 0),
    );
  const getField = ({ path }: YamlOmission | NormalizedScalar) => path?.[isList ? 1 : 0];
  const respelled = groupByRecord(
    parsed.respellings.filter((respelling) => getField(respelling) !== 'is_secret'),
  );
  const omitted = groupByRecord(
    parsed.omissions?.filter(
      (omission) => getField(omission) === 'value' || getField(omission) === 'outline',
    ) ?? [],
  );
  for (const [index, recordTree] of (isList ? tree : [tree]).entries()) {
    const result = decodeRecord(recordTree, line, format, schema);
    yield 'fault' in result
      ? result
      : { ...result, respellings: respelled.get(index) ?? [], omissions: omitted.get(index) ?? [] };
  }
}

/**
 * In YAML, only the `outline` field may contain tags and numeric keys.
 * @throws ColonnadeError
 */
function fromYaml(record: Value): Value {
  if (!isMapping(record)) return record;
  return toOrderedObject(
    orderedEntries(record).map(([field, rawValue]) => {
      const value = field === 'outline' ? rawValue : outlineToValue(rawValue);
      if (value !== undefined) return [field, value];
      const reason = 'contains a tag, a numeric key or an integer outside the signed 64-bit range';
      const hint = field === 'value' ? ': quote it, or write `outline` in place of `value`' : ': quote it';
      throw new ColonnadeError('unprocessable', `${describeFieldPath([field])}: ${reason}${hint}`);
    }),
  );
}

function decodeRecord<R>(
  tree: Value,
  line: number,
  format: BulkFormat,
  schema: z.ZodType<R>,
): RecordReadResult<R> {
  try {
    return { line, record: decodeTree(schema, format === 'yaml' ? fromYaml(tree) : tree) };
  } catch (error) {
    if (!(error instanceof ColonnadeError)) throw error;
    const { message, field } = error;
    return {
      line,
      fault: new ColonnadeError('unprocessable', message, { field, cause: error }),
    };
  }
}

function createRecordTooLargeError(line: number): ColonnadeError {
  return createTooLargeError(`the record in line ${line} has more than ${LIMITS.importRecordBytes} bytes`);
}

function createTooLargeError(reason: string): ColonnadeError {
  return new ColonnadeError('too_large', `the import is too large: ${reason}`);
}

type ExportMarker = Extract<BulkRecord, { kind: 'estate' }>;

/** Starting with this version, an export ends with its record count. */
export const END_MARKER_VERSION = 2;

/** Detects an export that was truncated between two records, which would otherwise look complete. */
export type TruncationCheck = {
  /**
   * Counts a record other than a marker, even if it is unreadable.
   * @throws ColonnadeError `unprocessable`
   */
  count(): void;
  /**
   * Handles a marker, which is a record of kind `estate`.
   * @throws ColonnadeError `unprocessable`
   */
  mark(record: ExportMarker): void;
  /**
   * Call this at the end of the file.
   * @throws ColonnadeError `unprocessable`
   */
  end(): void;
};

/**
 * An export's closing marker counts the records since its opening marker. Handwritten files have no markers, and
 * version 1 exports have no closing one, so neither is checked. A file may contain several exports in a row.
 */
export function createTruncationCheck(): TruncationCheck {
  let state: 'free' | 'open' | 'closed' = 'free';
  let records = 0;
  return {
    count() {
      if (state === 'closed') throw createTruncationError('it comes after the end of the export');
      records += 1;
    },
    mark({ version, records: declaredCount }) {
      if (version < END_MARKER_VERSION) {
        if (state === 'open')
          throw createTruncationError('an export begins before the previous export has ended');
        return;
      }
      if (declaredCount === undefined) {
        if (state === 'open')
          throw createTruncationError('an export begins before the previous export has ended');
        state = 'open';
        records = 0;
        return;
      }
      if (state !== 'open') throw createTruncationError('it ends an export that has no beginning');
      state = 'closed';
      if (declaredCount === records) return;
      throw createTruncationError(
        `the export had ${formatQuantity(declaredCount, 'record')}, but the file has ${records}`,
      );
    },
    end() {
      if (state !== 'open') return;
      throw createTruncationError(
        `the export is truncated: the file ends after ${formatQuantity(records, 'record')}, without an end marker`,
      );
    },
  };
}

const REMEDY = 'export again, or remove the records of kind "estate" to import a partial file';

function createTruncationError(reason: string): ColonnadeError {
  return new ColonnadeError('unprocessable', `${reason}; ${REMEDY}`);
}
