/**
 * Characters that a terminal would act on or that can disguise text: C0, DEL, C1, line and paragraph separators,
 * bidirectional marks, and zero-width characters.
 */
const INVISIBLE =
  /[\u0000-\u001f\u007f-\u009f\u00ad\u061c\u180e\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff\u{e0000}-\u{e007f}]/gu;

const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** Escapes every invisible character, so that the result is a single line that is safe to display. */
export function escapeInvisible(text: string): string {
  return text.replaceAll(INVISIBLE, (character) => SHORT_ESCAPES[character] ?? escapeCharacter(character));
}

export function escapeCharacter(character: string): string {
  const code = character.codePointAt(0) ?? 0;
  const hex = code.toString(16);
  return code > 0xffff ? `\\u{${hex}}` : `\\u${hex.padStart(4, '0')}`;
}

/**
 * Formats a name unambiguously: invisible characters are escaped, and a name with a leading or trailing space is
 * quoted.
 */
export function formatName(name: string): string {
  const escaped = escapeInvisible(name);
  return escaped === escaped.trim() ? escaped : `"${escaped}"`;
}

/** Explains why a name could be mistaken for another, or returns undefined if it couldn't. */
export function getNameWarning(name: string): string | undefined {
  if (formatName(name) === name) return undefined;
  const problem =
    escapeInvisible(name) === name ? 'begins or ends with a space' : 'contains an invisible character';
  return `the name ${formatName(name)} ${problem}`;
}
