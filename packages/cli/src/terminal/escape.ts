import { escapeCharacter, escapeInvisible } from '@colonnade/value';

/** Makes one line of data safe to print by escaping every character that a terminal would act on. */
export const escapeLine = escapeInvisible;

/** Like escapeLine, but preserves line breaks. */
export function escapeText(text: string): string {
  return text.split('\n').map(escapeLine).join('\n');
}

const ASCII_REPLACEMENTS: Readonly<Record<string, string>> = {
  '├': '|',
  '│': '|',
  '└': '`',
  '─': '-',
  '–': '-',
  '…': '~',
  '’': "'",
};

/** Converts text to ASCII for a terminal in the C or POSIX locale. Piped output is unchanged. */
export function toAsciiIfPosixLocale(stream: { isTTY?: boolean }, text: string): string {
  if (!stream.isTTY) return text;
  const { LC_ALL, LC_CTYPE, LANG } = process.env;
  if (!['C', 'POSIX'].includes(LC_ALL || LC_CTYPE || LANG || '')) return text;
  return text.replaceAll(
    /\P{ASCII}/gu,
    (character) => ASCII_REPLACEMENTS[character] ?? escapeCharacter(character),
  );
}

/** The data follows a "1" and has no hyphens, which tells a key from a name such as `storage-secret-key-for-production`. */
const AGE_PRIVATE_KEY_PATTERN = /AGE-(?:SECRET-KEY|PLUGIN)-(?:[\w.+]+-){0,4}1[a-z0-9]{16,}/giu;

export const maskAgeKeys = (text: string): string =>
  text.replaceAll(AGE_PRIVATE_KEY_PATTERN, '[private key]');
