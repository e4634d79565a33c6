import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { ColonnadeError, hasEncMarker, LIMITS } from '@colonnade/contracts';
import { decodeTextFile } from '@colonnade/contracts/text-file';
import { pauseProgress } from '@colonnade/service-kit/progress';
import {
  asJson,
  asJsonOrText,
  asOutlineYaml,
  asText,
  asYaml,
  describeNormalizedScalar,
  describeSecretYamlOmission,
  describeValueShape,
  findMarkerTags,
  findMisreadSecret,
  getNameWarning,
  isMapping,
  type NormalizedScalar,
  type ParsedInput,
  parseUserInput,
  type Value,
  ValueError,
} from '@colonnade/value';
import {
  createMarker,
  isInSecret,
  listMarkers,
  outlineToValue,
  valueToOutline,
} from '@colonnade/value/outline';
import type { OptionSpec } from '../command.ts';
import { createFileErrorHandler, usageError } from '../errors.ts';
import { readPrivateFile } from '../host/profiles.ts';
import { NOT_SECRET_OPTION } from '../not-secret.ts';
import type { Output } from './output.ts';
import { ask, askHiddenTwice, canAsk } from './prompt.ts';
import { checkUnparsedYamlTags } from './tags-in-text.ts';

const FORMATS = { json: asJson, yaml: asOutlineYaml, text: asText };
type FormatName = keyof typeof FORMATS | 'binary';
type NamedValue = { name: string; value: Value; is_secret?: true };
type NoteWriter = Pick<Output, 'note'>;

/** The options for reading a value that are safe for secrets, because they keep it off the command line. */
export const VALUE_FILE_OPTIONS = {
  'value-file': { value: 'FILE', help: 'read the value from a file, or "-" for standard input' },
  as: {
    value: 'FORMAT',
    choices: ['json', 'yaml', 'text', 'binary'] as const,
    help: 'input format (default: from the file extension; otherwise text for a secret, and JSON or text for a plain pillar); standard input and .sls files are read as YAML only with --as yaml',
  },
} satisfies Record<string, OptionSpec>;

export const INLINE_VALUE_OPTION = {
  value: {
    value: 'VALUE',
    orArgument: true,
    help: 'the value itself, as JSON or text; not for secrets, because others can see command lines',
  },
} satisfies Record<string, OptionSpec>;

const INPUT_DETAILS =
  'Otherwise, on a terminal, you are prompted for it, and secrets are hidden as you type. Multiline text keeps its line endings, but a single line loses its trailing newline. Empty input is refused.';
export const VALUE_INPUT_HELP = `The value comes from --value, --value-file or standard input. ${INPUT_DETAILS}`;
export const SECRET_INPUT_HELP = `The value comes from --value-file or standard input. ${INPUT_DETAILS}`;

export const INLINE_SECRET_MESSAGE =
  'do not put a secret on the command line, where others can see it: use --value-file or standard input';

export type ValueOptions = {
  value?: string | undefined;
  'value-file': string | undefined;
  as: string | undefined;
};

/** The maximum number of warnings for one input. */
const MAX_WARNINGS = 10;

/**
 * Reads a pillar's value as an outline, and warns about anything that will not be stored as written.
 * @param isLookup pillar-api will encrypt every field, whether or not it is marked
 * @param allowEmpty only warn about empty input, because it replaces nothing
 * @throws ColonnadeError `misconfigured` if there is no input | `too_large` | `value_invalid` with the error's location
 */
export async function readPillarValue(
  out: NoteWriter,
  options: ValueOptions,
  { isSecret = false, isLookup = false, allowEmpty = false } = {},
): Promise<Value> {
  const { input: raw, source } = await readRawInput(options, isSecret);
  const format = getRequestedFormat(options) ?? (isSecret ? 'text' : undefined);
  const input =
    typeof raw === 'string' || format === 'binary'
      ? raw
      : decodeTextFile(raw, source, { code: 'value_invalid', hint: 'to store its bytes: --as binary' });
  const parsed = parseInput(input, format, source);
  const { value, isEmpty } = parsed;
  if (typeof value === 'string' && Buffer.byteLength(value) > LIMITS.valueBytes) throw tooLargeError(source);
  const isExplicit = options.value !== undefined && options.as !== undefined;
  if (isEmpty && !isExplicit) {
    const advice = `for an empty string, give ${isSecret ? '"" with --as json' : `--value '""'`}`;
    if (!allowEmpty || format === undefined)
      throw new ColonnadeError('value_invalid', `${source} is empty, so nothing was stored; ${advice}`);
    out.note(`warning: ${source} is empty`);
  }
  const isText = format === 'text' || (format === undefined && !/^\s*"/u.test(String(input)));
  if (isText && typeof value === 'string' && !isSecret && options.as === undefined)
    checkUnparsedYamlTags(out, source, value);
  assertSecretsReadAsWritten(source, parsed, isSecret || isLookup);
  if (isSecret) warnAboutRespellings(out, source, parsed, true);
  else warnAboutOutlineRespellings(out, source, parsed);
  const isNewlineStripped = format === 'text' && !isEmpty && (value as string).length < input.length;
  if (isNewlineStripped && source === options['value-file'])
    out.note(`${source} has only one line, so its trailing newline is removed`);
  return value;
}

async function readRawInput({ value, 'value-file': file }: ValueOptions, isSecret: boolean) {
  if (value !== undefined) {
    if (isSecret) throw usageError(INLINE_SECRET_MESSAGE);
    if (file !== undefined) throw usageError('use either --value or --value-file, not both');
    // Node.js has already replaced the bytes that it couldn't decode.
    if (value.includes('\uFFFD'))
      throw new ColonnadeError(
        'value_invalid',
        '--value is not UTF-8 text, so nothing was stored; set your terminal to UTF-8, or use --value-file',
      );
    return { input: value, source: '--value' };
  }
  if (file !== undefined || process.stdin.isTTY !== true)
    return { input: await readInput(file ?? '-'), source: describeSource(file ?? '-') };
  if (!canAsk()) throw usageError('no value was provided: use --value-file or standard input');
  const input = await (isSecret ? askHiddenTwice('Secret') : ask('Value (JSON or text): '));
  return { input, source: 'the typed value' };
}

/** Returns the format given by --as or by the file extension. */
export function getRequestedFormat({ as, 'value-file': file = '' }: ValueOptions): FormatName | undefined {
  return (as as FormatName | undefined) ?? inferFileFormat(file);
}

/** Infers a format from a file extension, ignoring case. Returns undefined for an unknown extension. */
export function inferFileFormat(file: string): FormatName | undefined {
  if (/\.(?:json|jsonl|ndjson)$/iu.test(file)) return 'json';
  if (/\.ya?ml$/iu.test(file)) return 'yaml';
  return /\.txt$/iu.test(file) ? 'text' : undefined;
}

/**
 * Parses input into an outline.
 * @param format undefined to try JSON and fall back to text
 * @throws ColonnadeError `value_invalid` | `too_large`
 */
function parseInput(input: string | Buffer, format: FormatName | undefined, source: string): ParsedInput {
  const limits = { maxBytes: LIMITS.httpBodyBytes, maxDepth: LIMITS.valueDepth };
  if (format === 'binary') return readBytes(Buffer.from(input), source);
  try {
    const parsed = parseUserInput(input, format === undefined ? asJsonOrText : FORMATS[format], limits);
    return format === 'yaml' ? parsed : { ...parsed, value: valueToOutline(parsed.value) };
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    if (Buffer.byteLength(input) > limits.maxBytes) throw tooLargeError(source);
    if (format !== 'yaml' && findMarkerTags(String(input)).length > 0)
      throw toInvalidValueError(error, source, ' (for YAML with tags: --as yaml; for plain text: --as text)');
    const couldBeText = format !== 'yaml' && (error.code === 'syntax' || error.code === 'number_range');
    throw toInvalidValueError(error, source, couldBeText ? ' (for plain text: --as text)' : '');
  }
}

function readBytes(bytes: Buffer, source: string): ParsedInput {
  const base64 = bytes.toString('base64');
  if (base64.length > LIMITS.valueBytes) throw tooLargeError(`${source}, in base64,`);
  return { value: createMarker('!binary', base64), respellings: [], isEmpty: bytes.length === 0 };
}

function tooLargeError(source: string): ColonnadeError {
  return new ColonnadeError(
    'too_large',
    `${source} is too large: a value can have at most ${LIMITS.valueBytes} bytes`,
  );
}

/**
 * @param isAllSecret otherwise only the `!secret` fields are secret
 * @throws ColonnadeError `value_invalid`
 */
export function assertSecretsReadAsWritten(source: string, parsed: ParsedInput, isAllSecret: boolean): void {
  const misread = findMisreadSecret(parsed, (path) => isInSecret(parsed.value, path, isAllSecret));
  if (misread !== undefined)
    throw new ColonnadeError(
      'value_invalid',
      `${source}, line ${misread.line}: ${misread.reason}. Nothing was stored`,
    );
}

/** Warns about each scalar that will not be stored as written, and about the empty fields of a secret. */
export function warnAboutRespellings(
  out: NoteWriter,
  source: string,
  { respellings, omissions = [] }: Pick<ParsedInput, 'respellings' | 'omissions'>,
  isSecret: boolean | 'perhaps',
): void {
  const findings = [...(isSecret === true ? omissions : []), ...respellings];
  for (const finding of findings.slice(0, MAX_WARNINGS)) {
    const location = source === '--value' ? source : `${source}, line ${finding.line}`;
    const description =
      'kind' in finding ? describeSecretYamlOmission(finding) : describeNormalizedScalar(finding, isSecret);
    const alternative = source === '--value' ? ', or use --as text' : '';
    out.note(`warning: ${location}: ${description}${alternative}`);
  }
  if (findings.length > MAX_WARNINGS)
    out.note(`warning: ${source}: ${findings.length - MAX_WARNINGS} more like this`);
}

/** Like `warnAboutRespellings`, but for an outline, in which only the `!secret` fields are secret. */
export function warnAboutOutlineRespellings(
  out: NoteWriter,
  source: string,
  { value, respellings, omissions = [] }: ParsedInput,
): void {
  const isSecret = ({ path }: Pick<NormalizedScalar, 'path'>) => isInSecret(value, path);
  warnAboutRespellings(
    out,
    source,
    { respellings: respellings.filter((respelling) => !isSecret(respelling)) },
    false,
  );
  warnAboutRespellings(
    out,
    source,
    { respellings: respellings.filter(isSecret), omissions: omissions.filter(isSecret) },
    true,
  );
  const [lookalike] = listMarkers(outlineToValue(value) ?? null);
  if (lookalike !== undefined)
    out.note(
      `warning: ${source}: the key "${lookalike.tag}" is stored as an ordinary, readable key; to create a marker, use a YAML tag`,
    );
}

/** Warns about a name that could be mistaken for another. */
export function warnIfConfusableName(out: NoteWriter, name: string): void {
  const warning = getNameWarning(name);
  if (warning !== undefined) out.note(`warning: ${warning}`);
}

/** Options that supply plain and secret pillars by name. Secrets must come from a file that only its owner can read. */
export const NAMED_VALUES_OPTIONS = {
  values: {
    value: 'FILE',
    help: 'plain values, as a YAML or JSON mapping of names to values; "-" for standard input',
  },
  secrets: { value: 'FILE', help: 'secret values in the same format, from a file with mode 0600' },
  ...NOT_SECRET_OPTION,
} as const;

/** @throws ColonnadeError `misconfigured` | `value_invalid` with the error's location */
export async function readNamedValues(
  out: NoteWriter,
  options: {
    values: string | undefined;
    secrets: string | undefined;
  },
): Promise<NamedValue[]> {
  const { values, secrets } = options;
  const parseRows = (file: string, text: string, is_secret: boolean) => {
    const parsed = parseDocument(file, text);
    const { value: document } = parsed;
    if (!isMapping(document))
      throw new ColonnadeError('value_invalid', `${file} must hold a mapping of names to values`);
    if (is_secret) assertSecretsReadAsWritten(describeSource(file), parsed, true);
    warnAboutRespellings(out, describeSource(file), parsed, is_secret);
    for (const name of Object.keys(document)) warnIfConfusableName(out, name);
    return Object.entries(document).map(
      ([name, value]): NamedValue => ({ name, value, ...(is_secret && { is_secret }) }),
    );
  };
  const plain = values === undefined ? [] : parseRows(values, await readDocumentText(values), false);
  if (secrets === undefined) return plain;
  const text = readPrivateFile(secrets, 'the secrets file');
  if (text === undefined) throw usageError(`${secrets} does not exist`);
  return [...plain, ...parseRows(secrets, text, true)];
}

/** Describes each saved secret without revealing it. */
export function printSavedSecretSummaries(out: NoteWriter, saved: readonly NamedValue[]): void {
  for (const { name, value } of saved.filter((entry) => entry.is_secret && !hasEncMarker(entry.value)))
    out.note(`the secret ${name} is saved: ${describeValueShape(value)}`);
}

/**
 * Reads a document from a file or standard input: as JSON if the extension says so, and otherwise as YAML, the way Salt
 * and imports read it.
 * @param out receives warnings about values that will not be stored as written; pass it if the document holds user
 * values
 */
export async function readDocument(file: string, out?: NoteWriter): Promise<Value> {
  const { value, ...findings } = parseDocument(file, await readDocumentText(file));
  if (out !== undefined) warnAboutRespellings(out, describeSource(file), findings, false);
  return value;
}

/**
 * Like `readDocument`, but allows YAML tags.
 * @param text the file's contents, if they have already been read
 * @returns the value, which is an outline if the document is YAML
 */
export async function readTaggedDocument(
  file: string,
  text?: string,
): Promise<{ value: Value; isOutline: boolean }> {
  const { value } = parseDocument(file, text ?? (await readDocumentText(file)), asOutlineYaml);
  return { value, isOutline: inferFileFormat(file) !== 'json' };
}

async function readDocumentText(file: string): Promise<string> {
  return decodeTextFile(await readInput(file), describeSource(file), { code: 'value_invalid' });
}

function parseDocument(file: string, text: string, yaml = asYaml): ParsedInput {
  try {
    return parseUserInput(text, inferFileFormat(file) === 'json' ? asJson : yaml);
  } catch (error) {
    throw toInvalidValueError(error, file);
  }
}

export function describeSource(file: string): string {
  return file === '-' ? 'standard input' : file;
}

function toInvalidValueError(error: unknown, source: string, hint = ''): unknown {
  if (!(error instanceof ValueError)) return error;
  return new ColonnadeError('value_invalid', `${source}: ${error.message}${hint}`, { cause: error });
}

/** @param file a path, or `-` for standard input */
async function readInput(file: string): Promise<Buffer> {
  // A person may be typing the input, or a passphrase for the program that pipes it.
  using _pause = pauseProgress();
  if (file === '-') return await buffer(process.stdin);
  return await readFile(file).catch(createFileErrorHandler(file));
}

/**
 * Reads text in UTF-8, or in UTF-16 with a byte order mark.
 * @param file a path, or `-` for standard input
 * @throws ColonnadeError `misconfigured` | `too_large`
 */
export async function readTextFile(file: string, maxMib = 64): Promise<string> {
  const bytes = await readInput(file);
  const name = describeSource(file);
  if (bytes.length > maxMib * 2 ** 20)
    throw new ColonnadeError('too_large', `${name} is larger than ${maxMib} MiB`);
  return decodeTextFile(bytes, name);
}
