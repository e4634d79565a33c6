import { escapeCharacter } from '../invisible.ts';

/**
 * Characters that are invisible or look like a space, except the ordinary space. U+2800 is the blank Braille pattern.
 */
const INVISIBLE = String.raw`(?! )[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}\u2800]`;
const INVISIBLE_IN_QUOTES = new RegExp(INVISIBLE, 'gu');
/** Without quotes, trailing spaces are invisible too, and a backslash could be mistaken for the start of an escape. */
const INVISIBLE_IN_TEXT = new RegExp(String.raw`(\\+)(?=([nrtu]|${INVISIBLE}| $)?)|${INVISIBLE}| $`, 'gu');

const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };
/** The scripts and symbols that have ASCII look-alikes. */
const LOOKALIKE = /[\p{Script=Cyrillic}\p{Script=Greek}\p{P}\p{S}]/u;

const toEscape = (character: string) => SHORT_ESCAPES[character] ?? escapeCharacter(character);

/** Escapes the invisible characters in text whose strings are quoted as in JSON. */
export function escapeJsonForDisplay(text: string): string {
  return text.replaceAll(INVISIBLE_IN_QUOTES, toEscape);
}

/** Escapes one line of unquoted text, so that no two different lines give the same result. */
export function escapeLine(line: string): string {
  return line.replaceAll(INVISIBLE_IN_TEXT, (match, backslashes?: string, next?: string) =>
    backslashes === undefined ? toEscape(match) : match.repeat(next === undefined ? 1 : 2),
  );
}

/** Escapes a name or a path, including a space at either end. */
export function escapeName(name: string): string {
  return escapeJsonForDisplay(name).replaceAll(/^ | $/gu, toEscape);
}

/** If two different strings probably look the same, names the first pair of characters in which they differ. */
export function describeLookalikes(before: string, after: string): string | undefined {
  if (before === after || /^\p{ASCII}*$/u.test(before + after)) return undefined;
  const oldChars = [...before];
  const newChars = [...after];
  const isLookalike = (ascii = '', other = '') => ascii < '\x80' && other >= '\x80' && LOOKALIKE.test(other);
  const looksSame =
    before.normalize('NFKC') === after.normalize('NFKC') ||
    (oldChars.length === newChars.length &&
      oldChars.every(
        (char, i) => char === newChars[i] || isLookalike(char, newChars[i]) || isLookalike(newChars[i], char),
      ));
  if (!looksSame) return undefined;
  const index = oldChars.findIndex((char, i) => char !== newChars[i]);
  return `similar characters: ${escapeCharacter(oldChars[index] ?? '')} became ${escapeCharacter(newChars[index] ?? '')}`;
}
