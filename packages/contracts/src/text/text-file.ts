// Decodes every text file that a user gives us: UTF-8, or UTF-16 with a byte order mark. The mark is dropped.
import { ColonnadeError } from '../errors.ts';

const ENCODINGS_BY_MARK: Readonly<Record<string, string>> = { '255,254': 'utf-16le', '254,255': 'utf-16be' };
const MARK_BYTES = 2;

type ErrorOptions = { code?: 'misconfigured' | 'value_invalid'; hint?: string };

/**
 * @param name what the error calls the file
 * @throws ColonnadeError `misconfigured`, unless `options` has another code
 */
export function decodeTextFile(bytes: Uint8Array, name: string, options?: ErrorOptions): string {
  return createDecoder(bytes, name, options)(bytes, false);
}

/** Like `decodeTextFile`, for a file that may be too large to hold. */
export async function* decodeTextStream(
  chunks: AsyncIterable<Uint8Array>,
  name: string,
): AsyncGenerator<string> {
  let head = new Uint8Array();
  let decode: ReturnType<typeof createDecoder> | undefined;
  for await (const chunk of chunks) {
    const bytes = head.length === 0 ? chunk : Uint8Array.from([...head, ...chunk]);
    // A pipe can split the mark.
    if (bytes.length >= MARK_BYTES) decode ??= createDecoder(bytes, name);
    head = decode === undefined ? Uint8Array.from(bytes) : new Uint8Array();
    if (decode !== undefined) yield decode(bytes, true);
  }
  yield (decode ?? createDecoder(head, name))(head, false);
}

function createDecoder(head: Uint8Array, name: string, { code = 'misconfigured', hint }: ErrorOptions = {}) {
  const encoding = ENCODINGS_BY_MARK[head.subarray(0, MARK_BYTES).join()] ?? 'utf-8';
  const decoder = new TextDecoder(encoding, { fatal: true });
  const createError = (problem: string) =>
    new ColonnadeError(code, `${name} ${problem}; save it as UTF-8${hint ? ` (${hint})` : ''}`);
  return (bytes: Uint8Array, stream: boolean): string => {
    let text: string;
    try {
      text = decoder.decode(bytes, { stream });
    } catch {
      throw createError('is not UTF-8 text');
    }
    // UTF-32, and UTF-16 without a mark, can decode without an error, but are then full of NULs.
    if (text.includes('\0')) throw createError('has a NUL character, so it is not text');
    return text;
  };
}
