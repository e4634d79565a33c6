// Converts between values and the editor's text.
import { decodeTextFile } from '@colonnade/contracts/text-file';
import {
  asExactText,
  asJson,
  asText,
  findMisreadSecret,
  type ParsedInput,
  parseUserInput,
  type Value,
} from '@colonnade/value/json';
import { checkOutline, describeFieldPath, isInSecret, listMarkers } from '@colonnade/value/outline';
import { asOutlineYaml, createKeyLineFinder, outlineToYaml } from '@colonnade/value/yaml';
import { formatJson, isSameValue } from '../lib/values.ts';

export type Syntax = 'text' | 'yaml' | 'json';
/** The editor's content. The editor turns CRLF into LF, so `isCrlf` records the original line endings. */
export type EditorContent = { text: string; syntax: Syntax; isCrlf?: boolean };
/** A message for the user. Line numbers start at 1. */
export type EditorDiagnostic = { text: string; line?: number };
export type ParsedEditorContent = Partial<ParsedInput> & { problem?: EditorDiagnostic };

/** The maximum nesting depth that pillar-api allows. */
const MAX_DEPTH = 32;

/** A string with mixed line endings is edited as JSON, where each line ending is visible. */
export function toEditorContent(value: Value): EditorContent {
  if (typeof value !== 'string') return formatAsEditorContent('yaml', value);
  if (!value.includes('\r')) return { text: value, syntax: 'text' };
  if (/[\r\n]/u.test(value.replaceAll('\r\n', ''))) return formatAsEditorContent('json', value);
  return { text: value.replaceAll('\r\n', '\n'), syntax: 'text', isCrlf: true };
}

export function formatAsEditorContent(syntax: 'yaml' | 'json', value: Value): EditorContent {
  return { text: syntax === 'yaml' ? outlineToYaml(value) : formatJson(value, '\n'), syntax };
}

/**
 * Converts the text when switching between YAML and JSON, or when the value is still the one that the editor started
 * with. Otherwise the text is left alone, because the user is choosing how to interpret it.
 */
export function switchSyntax(
  entry: EditorContent,
  syntax: Syntax,
  initialValue: Value | undefined,
): EditorContent {
  const { value, isEmpty } = parseEditorContent(entry, false);
  const isUntouched = isSameValue(value, initialValue);
  if (value === undefined || isEmpty) return { ...entry, syntax };
  if (syntax === 'text') {
    const asPlainText = isUntouched ? toEditorContent(value) : undefined;
    return asPlainText?.syntax === 'text' ? asPlainText : { ...entry, syntax };
  }
  return isUntouched || entry.syntax !== 'text' ? formatAsEditorContent(syntax, value) : { ...entry, syntax };
}

/**
 * Parses an outline or the value of a secret. As in the CLI, a single-line secret loses its trailing newline, which the
 * user cannot see.
 * @param isLookup pillar-api will encrypt every field of the outline
 */
export function parseEditorContent(
  { text, syntax, isCrlf }: EditorContent,
  isSecret: boolean,
  isLookup = false,
): ParsedEditorContent {
  const exactText = (isCrlf && syntax === 'text' ? text.replaceAll('\n', '\r\n') : text).toWellFormed();
  const format = { text: isSecret ? asText : asExactText, yaml: asOutlineYaml, json: asJson }[syntax];
  if (syntax !== 'text' && text.trim() === '') return { isEmpty: true };
  let parsed: ParsedInput | undefined;
  try {
    parsed = parseUserInput(exactText, format);
    const { value } = parsed;
    if (!isSecret) checkOutline(value, MAX_DEPTH);
    const misread = findMisreadSecret(parsed, (path) => isSecret || isInSecret(value, path, isLookup));
    if (misread !== undefined)
      return { problem: { text: `${misread.reason} (line ${misread.line})`, line: misread.line } };
    return syntax === 'yaml' && parsed.isEmpty ? { isEmpty: true } : parsed;
  } catch (error) {
    const { message, line } = error as Error & { line?: number };
    return {
      problem: { text: message, line: parsed ? findMarkerLine(exactText, parsed.value, message) : line },
    };
  }
}

/**
 * Finds the line of the marker whose path appears at the start of the message. For a marker inside a list, returns the
 * list's line.
 */
function findMarkerLine(text: string, outline: Value, message: string): number | undefined {
  const marker = listMarkers(outline).find(({ path }) => message.startsWith(`${describeFieldPath(path)}: `));
  if (marker === undefined) return undefined;
  const listStepIndex = marker.path.findIndex((step) => typeof step === 'number');
  try {
    return createKeyLineFinder(text)(
      marker.path.slice(0, listStepIndex === -1 ? undefined : listStepIndex).map(String),
    );
  } catch {
    // Not all JSON parses as YAML. The message still names the path.
    return undefined;
  }
}

/**
 * Reads a file into an entry. The extension selects YAML or JSON, and other files are read as text, as in the CLI.
 * @throws Error
 */
export async function readFileAsEditorContent(file: File, isSecret: boolean): Promise<EditorContent> {
  const text = decodeTextFile(new Uint8Array(await file.arrayBuffer()), file.name);
  const normalized = text.replaceAll(/\r\n?/gu, '\n');
  if (/\.json$/iu.test(file.name)) return { text: normalized, syntax: 'json' };
  return !isSecret && /\.ya?ml$/iu.test(file.name)
    ? { text: normalized, syntax: 'yaml' }
    : toEditorContent(asText(text).value);
}
