// The way from a value to the editor's text, and back.
import { asExactText, asJson, asText, readTyped, type Typed, type Value } from '@colonnade/value/json';
import { checkOutline, markersIn, showPath } from '@colonnade/value/outline';
import { asOutlineYaml, createKeyFinder, outlineToYaml } from '@colonnade/value/yaml';
import { isSame, writeJson } from '../lib/values.ts';

export type Syntax = 'text' | 'yaml' | 'json';
/** What the editor holds. It turns CRLF into LF, so `isCrlf` remembers the line ends of a text. */
export type Entry = { text: string; syntax: Syntax; isCrlf?: boolean };
/** Something to tell the user. Lines count from 1. */
export type Remark = { text: string; line?: number };
export type Reading = Partial<Typed> & { fault?: Remark };

/** The levels that pillar-api allows. */
const MAX_DEPTH = 32;

/** A text whose line ends are mixed is edited as JSON, where each of them is visible. */
export function toEntry(value: Value): Entry {
  if (typeof value !== 'string') return writeAs('yaml', value);
  if (!value.includes('\r')) return { text: value, syntax: 'text' };
  if (/[\r\n]/u.test(value.replaceAll('\r\n', ''))) return writeAs('json', value);
  return { text: value.replaceAll('\r\n', '\n'), syntax: 'text', isCrlf: true };
}

export function writeAs(syntax: 'yaml' | 'json', value: Value): Entry {
  return { text: syntax === 'yaml' ? outlineToYaml(value) : writeJson(value, '\n'), syntax };
}

/**
 * Translates between YAML and JSON, and also the value that the editor began with. Other text stays as it is, because
 * its author is saying how it was meant.
 */
export function switchSyntax(entry: Entry, syntax: Syntax, first: Value | undefined): Entry {
  const { value, isEmpty } = readEntry(entry, false);
  const isUntouched = isSame(value, first);
  if (value === undefined || isEmpty) return { ...entry, syntax };
  if (syntax === 'text') {
    const asPlainText = isUntouched ? toEntry(value) : undefined;
    return asPlainText?.syntax === 'text' ? asPlainText : { ...entry, syntax };
  }
  return isUntouched || entry.syntax !== 'text' ? writeAs(syntax, value) : { ...entry, syntax };
}

/**
 * Reads an outline, or the value of a secret. Nobody sees the line break after a secret of one line, so it is left
 * out, as on the command line.
 */
export function readEntry({ text, syntax, isCrlf }: Entry, isSecret: boolean): Reading {
  const exact = (isCrlf && syntax === 'text' ? text.replaceAll('\n', '\r\n') : text).toWellFormed();
  const format = { text: isSecret ? asText : asExactText, yaml: asOutlineYaml, json: asJson }[syntax];
  if (syntax !== 'text' && text.trim() === '') return { isEmpty: true };
  let typed: Typed | undefined;
  try {
    typed = readTyped(exact, format);
    if (!isSecret) checkOutline(typed.value, MAX_DEPTH);
    return syntax === 'yaml' && typed.isEmpty ? { isEmpty: true } : typed;
  } catch (thrown) {
    const { message, line } = thrown as Error & { line?: number };
    return { fault: { text: message, line: typed ? findMarker(exact, typed.value, message) : line } };
  }
}

/** The line of the marker whose path begins a message. For a marker in a list, it is the line of the list. */
function findMarker(text: string, outline: Value, message: string): number | undefined {
  const found = markersIn(outline).find(({ path }) => message.startsWith(`${showPath(path)}: `));
  if (found === undefined) return undefined;
  const inList = found.path.findIndex((step) => typeof step === 'number');
  try {
    return createKeyFinder(text)(found.path.slice(0, inList === -1 ? undefined : inList).map(String));
  } catch {
    // Some JSON is no YAML. The message still names the path.
    return undefined;
  }
}

/** What a file holds. Its name says whether it is YAML or JSON. Text is read as on the command line. @throws Error */
export async function readFile(file: File, isSecret: boolean): Promise<Entry> {
  const text = decode(await file.arrayBuffer());
  const lines = text.replace(/^\ufeff/u, '').replaceAll(/\r\n?/gu, '\n');
  if (/\.json$/iu.test(file.name)) return { text: lines, syntax: 'json' };
  return !isSecret && /\.ya?ml$/iu.test(file.name)
    ? { text: lines, syntax: 'yaml' }
    : toEntry(asText(text).value);
}

function decode(bytes: ArrayBuffer): string {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    throw new Error('the file is not text in UTF-8');
  }
}
