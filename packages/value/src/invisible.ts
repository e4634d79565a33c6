/**
 * Characters of data that a terminal would act on, or that show text other than it is: C0, DEL, C1, line and paragraph
 * separators, marks of writing direction, and what has no width.
 */
const INVISIBLE =
  /[\u0000-\u001f\u007f-\u009f\u00ad\u061c\u180e\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff\u{e0000}-\u{e007f}]/gu;

const SHORT: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** One line of data that is safe to show: every invisible character is written as an escape. */
export function escapeInvisible(text: string): string {
  return text.replaceAll(INVISIBLE, (c) => SHORT[c] ?? escapeCharacter(c));
}

export function escapeCharacter(character: string): string {
  const code = character.codePointAt(0) ?? 0;
  const hex = code.toString(16);
  return code > 0xffff ? `\\u{${hex}}` : `\\u${hex.padStart(4, '0')}`;
}

/** A name that cannot be taken for another: with escapes, and in quotes if it has a blank at an end. */
export function showName(name: string): string {
  const shown = escapeInvisible(name);
  return shown === shown.trim() ? shown : `"${shown}"`;
}

/** Why a name looks like another name. Undefined: it looks as it is. */
export function doubtName(name: string): string | undefined {
  if (showName(name) === name) return undefined;
  const what =
    escapeInvisible(name) === name ? 'begins or ends with a blank' : 'holds an invisible character';
  return `the name ${showName(name)} ${what}`;
}
