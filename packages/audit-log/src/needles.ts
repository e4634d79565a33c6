// Looking for bytes is about fifty times as fast as parsing a line, so a search first rules out the lines that can't match.

/** A line can match a search only if it contains one of these, or a `\u` escape for one of their characters. */
export type Needles = { texts: readonly Buffer[]; anyCase: boolean };

const ASCII_ESCAPE = Buffer.from('\\u00');
/** JSON has other escapes for these characters, and URIs encode the characters that the second pattern matches. */
const ESCAPABLE = /[^\x20-\x7e]|["\\/]/u;
const URI_ESCAPABLE = /[^\w.-]/u;
/** Shorter than the strings in a summary, which are clipped. */
const MAX_TEXT_CHARS = 128;
/** Every needle costs another pass over the bytes. With more than these, parsing the lines is no slower. */
const MAX_NEEDLES = 64;
const SAMPLE_BYTES = 4096;
/** `Buffer.indexOf` jumps between occurrences of the first byte only if the needle is shorter than eight bytes. */
const MAX_PROBE_BYTES = 7;
/** A shorter probe would match too often. */
const MIN_PROBE_BYTES = 3;
/** A needle of this length is rare enough without the character that follows it. */
const MIN_UNTERMINATED_CHARS = 8;
const NEWLINE = 0x0a;
const LOWERCASE_BIT = 0x20;

/** Returns text that appears in every JSON spelling of this string, unless the spelling has a `\u` escape. */
export function getStringNeedle(text: string): string {
  return pickLongestPart(text, ESCAPABLE, '"');
}

/** Like `getStringNeedle`, but the text may also be the last segment of a path, where it may be percent-encoded. */
export function getSegmentNeedle(text: string): string {
  return pickLongestPart(text, URI_ESCAPABLE, '');
}

/**
 * Like `getSegmentNeedle`, but the text may also be followed by the rest of a summary, by a secret's environment, or by
 * the escape that separates the secrets of a lookup.
 */
export function listItemNeedles(text: string): string[] {
  const needle = getSegmentNeedle(text);
  if (!needle.endsWith('"')) return [needle];
  const stem = needle.slice(0, -1);
  return stem.length >= MIN_UNTERMINATED_CHARS ? [stem] : ['"', ',', ';', '\\'].map((end) => stem + end);
}

function pickLongestPart(text: string, separator: RegExp, opening: string): string {
  const parts = text.slice(0, MAX_TEXT_CHARS).split(separator);
  const closing = text.length > MAX_TEXT_CHARS ? '' : '"';
  return parts
    .map((part, i) => `${i === 0 ? opening : ''}${part}${i === parts.length - 1 ? closing : ''}`)
    .reduce((longest, part) => (part.length > longest.length ? part : longest));
}

/** Returns undefined if these alternatives can't rule out lines cheaply. */
export function buildNeedles(alternatives: readonly string[], anyCase = false): Needles | undefined {
  if (alternatives.length > MAX_NEEDLES || alternatives.some(({ length }) => length < 2)) return undefined;
  const texts = new Set(alternatives.map((text) => (anyCase ? text.toLowerCase() : text)));
  return { texts: Array.from(texts, (text) => Buffer.from(text, 'latin1')), anyCase };
}

/** Every Latin-1 character has a lowercase form of one byte, so offsets stay the same. */
function foldCase(bytes: Buffer, { anyCase }: Needles): Buffer {
  return anyCase ? Buffer.from(bytes.toString('latin1').toLowerCase(), 'latin1') : bytes;
}

/** Returns the offset of a needle in each line that has one, in ascending order. A line may appear once per needle. */
export function findNeedles(lines: Buffer, needles: Needles): number[] {
  const bytes = foldCase(lines, needles);
  const counts = new Uint16Array(256);
  for (let i = Math.min(bytes.length, SAMPLE_BYTES) - 1; i >= 0; i -= 1)
    (counts[bytes[i] as number] as number) += 1;
  const offsets: number[] = [];
  for (const needle of needles.texts) {
    // Start from the needle's rarest byte. Most needles begin with a quote, which is the most common one.
    const starts = needle.subarray(0, Math.max(1, needle.length - MIN_PROBE_BYTES + 1));
    const frequencies = Array.from(starts, (byte) => counts[byte] as number);
    const shift = frequencies.indexOf(Math.min(...frequencies));
    const probe = needle.subarray(shift, shift + MAX_PROBE_BYTES);
    for (let at = bytes.indexOf(probe, shift); at >= 0; at = bytes.indexOf(probe, at + 1)) {
      if (!hasNeedleAt(bytes, needle, at - shift)) continue;
      offsets.push(at - shift);
      at = bytes.indexOf(NEWLINE, at);
      if (at < 0) break;
    }
  }
  for (let at = findEscape(bytes, needles, 0); at >= 0; at = findEscape(bytes, needles, at)) {
    offsets.push(at);
    at = bytes.indexOf(NEWLINE, at);
    if (at < 0) break;
  }
  return offsets.sort((a, b) => a - b);
}

/** Ignores the escapes of other characters, because Kubernetes escapes every `&` in a URI. */
function findEscape(bytes: Buffer, { texts, anyCase }: Needles, from: number): number {
  for (let at = bytes.indexOf(ASCII_ESCAPE, from); at >= 0; at = bytes.indexOf(ASCII_ESCAPE, at + 1)) {
    const digits = at + ASCII_ESCAPE.length;
    const code = Number.parseInt(bytes.toString('latin1', digits, digits + 2), 16);
    if (texts.some((text) => text.includes(code) || (anyCase && text.includes(code | LOWERCASE_BIT))))
      return at;
  }
  return -1;
}

function hasNeedleAt(bytes: Buffer, needle: Buffer, offset: number): boolean {
  for (let i = 0; i < needle.length; i += 1) if (bytes[offset + i] !== needle[i]) return false;
  return true;
}

export function hasNeedle(line: Buffer, needles: Needles): boolean {
  const bytes = foldCase(line, needles);
  return needles.texts.some((text) => bytes.includes(text)) || findEscape(bytes, needles, 0) >= 0;
}
