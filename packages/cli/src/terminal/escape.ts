import { escapeCharacter, escapeInvisible } from '@colonnade/value';

/** One line of data that is safe to show: every character a terminal would act on is written as an escape. */
export const escapeLine = escapeInvisible;

/** As escapeLine, but the text keeps its lines. */
export function escapeText(text: string): string {
  return text.split('\n').map(escapeLine).join('\n');
}

const DRAWN: Readonly<Record<string, string>> = {
  '├': '|',
  '│': '|',
  '└': '`',
  '─': '-',
  '–': '-',
  '…': '~',
  '’': "'",
};

/** Text for a terminal whose locale is C or POSIX, and so shows only ASCII. A pipe gets the text as it is. */
export function forLocale(stream: { isTTY?: boolean }, text: string): string {
  if (!stream.isTTY) return text;
  const { LC_ALL, LC_CTYPE, LANG } = process.env;
  if (!['C', 'POSIX'].includes(LC_ALL || LC_CTYPE || LANG || '')) return text;
  return text.replaceAll(/\P{ASCII}/gu, (c) => DRAWN[c] ?? escapeCharacter(c));
}
