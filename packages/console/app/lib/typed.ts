import { asExactText, asJson, asText, readTyped, type Typed, type Value } from '@colonnade/value/json';
import { writeJson } from './values.ts';

/** What a field holds. A text area turns CRLF into LF, so `isCrlf` remembers the line ends. */
export type Entry = { text: string; isJson: boolean; isCrlf?: boolean };

/** A text whose line ends are mixed is edited as JSON, where each of them is visible. */
export function toEntry(value: Value): Entry {
  if (typeof value === 'string' && !value.includes('\r')) return { text: value, isJson: false };
  if (typeof value === 'string' && !/[\r\n]/u.test(value.replaceAll('\r\n', '')))
    return { text: value.replaceAll('\r\n', '\n'), isJson: false, isCrlf: true };
  return { text: writeJson(value, '\n'), isJson: true };
}

/** Nobody sees the line break after a secret of one line, so it is left out, as on the command line. */
export function readEntry(
  { text, isJson, isCrlf }: Entry,
  isSecret: boolean,
): Partial<Typed> & { fault?: string } {
  const exact = (isCrlf ? text.replaceAll('\n', '\r\n') : text).toWellFormed();
  try {
    return readTyped(exact, isJson ? asJson : isSecret ? asText : asExactText);
  } catch (thrown) {
    return { fault: (thrown as Error).message };
  }
}
