import { createValueErrorAt, ValueError } from './errors.ts';
import type { ValueLimits } from './value.ts';

/**
 * Decodes input and checks that it is within `maxBytes`, is strict UTF-8 and has no lone surrogates. A byte order mark
 * is kept so that the parser can reject it. Throws `ValueError`: `too_large`, `invalid_utf8` or `lone_surrogate`.
 */
export function decodeInput(input: string | Uint8Array, limits: ValueLimits | undefined): string {
  const maxBytes = limits?.maxBytes ?? Number.POSITIVE_INFINITY;
  if (exceedsMaxBytes(input, maxBytes)) {
    throw new ValueError('too_large', `the text is larger than ${maxBytes} bytes`);
  }
  if (typeof input !== 'string') return decodeUtf8(input);
  if (!input.isWellFormed()) {
    throw createValueErrorAt('lone_surrogate', 'a lone surrogate', input, findLoneSurrogate(input));
  }
  return input;
}

function exceedsMaxBytes(input: string | Uint8Array, maxBytes: number): boolean {
  if (typeof input !== 'string') return input.byteLength > maxBytes;
  // A UTF-16 unit takes one to three bytes in UTF-8, so most strings don't need to be measured.
  if (input.length > maxBytes) return true;
  return input.length * 3 > maxBytes && Buffer.byteLength(input, 'utf8') > maxBytes;
}

/**
 * Shared because creating a decoder costs more than decoding a request. It never streams, so it keeps no state between
 * calls.
 */
const sharedDecoder = createStrictDecoder();

function decodeUtf8(bytes: Uint8Array): string {
  try {
    return sharedDecoder.decode(bytes);
  } catch {
    if (isUtf16(bytes))
      throw createValueErrorAt('invalid_utf8', 'the text is UTF-16; save it as UTF-8', '', 0);
    const valid = findValidPrefix(bytes);
    throw createValueErrorAt('invalid_utf8', 'not valid UTF-8', valid, valid.length);
  }
}

/** Whether the bytes start with a UTF-16 byte order mark, as files written by Windows PowerShell do. */
export function isUtf16([first, second]: Uint8Array): boolean {
  return (first === 0xff && second === 0xfe) || (first === 0xfe && second === 0xff);
}

function createStrictDecoder() {
  return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
}

/**
 * Returns the text before the first invalid byte. The decoder doesn't report where it stopped, so this uses a binary
 * search.
 */
function findValidPrefix(bytes: Uint8Array): string {
  let good = 0;
  let bad = bytes.byteLength + 1;
  let text = '';
  while (bad - good > 1) {
    const middle = (good + bad) >>> 1;
    try {
      text = createStrictDecoder().decode(bytes.subarray(0, middle), { stream: true });
      good = middle;
    } catch {
      bad = middle;
    }
  }
  return text;
}

function findLoneSurrogate(text: string): number {
  return text.search(/[\ud800-\udbff](?![\udc00-\udfff])|(?<![\ud800-\udbff])[\udc00-\udfff]/);
}
