import { ColonnadeError } from '@colonnade/contracts';
import {
  toOrderedObject,
  type Value,
  ValueError,
  type ValueObject,
  valueFromSaltYaml,
} from '@colonnade/value';
import {
  createMarker,
  describeFieldPath,
  type FoundMarker,
  formatFieldPath,
  getMarkerContent,
  listMarkers,
  mapMarkers,
  markScalarsSecret,
  outlineToValue,
  parsePath,
} from '@colonnade/value/outline';
import type { OptionSpec, ParsedOptions } from '../command.ts';
import { usageError } from '../errors.ts';
import { readPillarValue, type ValueOptions } from '../terminal/input.ts';
import type { Output } from '../terminal/output.ts';
import { askHiddenTwice, canAsk } from '../terminal/prompt.ts';

/** Each of these options sets the marker with the same name instead of a plain value. */
export const MARKER_OPTIONS = {
  ref: { value: 'PATH', help: 'a reference to the value at this path, such as db:host' },
  text: { value: 'TEXT', help: `a string in which each \${PATH} is replaced by its value` },
  'secret-ref': { value: 'PATH', help: 'like --ref, but the target may contain secrets' },
  'secret-text': { value: 'TEXT', help: 'like --text, but the targets may be secrets; TEXT stays readable' },
  generate: {
    value: 'TYPE',
    help: 'generate a secret: password, ssh-key, or a recipe such as {type: password, length: 40}',
  },
} satisfies Record<string, OptionSpec>;

export const FIELD_OPTION = {
  field: { value: 'PATH', help: 'only this field: keys or list indexes, separated by colons' },
} satisfies Record<string, OptionSpec>;

type MarkerName = keyof typeof MARKER_OPTIONS;
export type ContentOptions = ValueOptions & ParsedOptions<typeof MARKER_OPTIONS> & { secret: boolean };

const MARKER_NAMES = Object.keys(MARKER_OPTIONS) as MarkerName[];
const VALUE_NAMES = ['value', 'value-file', 'as', 'secret'] as const;

/** Returns the names of the content options that the user passed. */
export function listContentOptions(options: ContentOptions): string[] {
  return [...MARKER_NAMES, ...VALUE_NAMES].filter((name) => (options[name] ?? false) !== false);
}

/**
 * Reads the new outline from the options or from the input.
 * @throws ColonnadeError `misconfigured` | `too_large` | `value_invalid`
 */
export async function readPillarContent(
  out: Output,
  options: ContentOptions,
  { allowEmpty = false, isLookup = false } = {},
): Promise<Value> {
  const name = MARKER_NAMES.find((option) => options[option] !== undefined);
  if (name === undefined)
    return await readPillarValue(out, options, { isSecret: options.secret, isLookup, allowEmpty });
  const conflictingOption = listContentOptions(options).find((option) => option !== name);
  if (conflictingOption !== undefined)
    throw usageError(`use either --${name} or --${conflictingOption}, not both`);
  const text = options[name] ?? '';
  return createMarker(`!${name}`, name === 'generate' ? parseRecipe(text) : text);
}

function parseRecipe(text: string): Value {
  if (!text.startsWith('{')) return toOrderedObject([['type', text]]);
  return withUsageErrors('--generate', () => valueFromSaltYaml(text));
}

/**
 * Splits a path from the command line into its keys.
 * @throws ColonnadeError `misconfigured`
 */
export function parsePathOption(path: string, option = '--field'): string[] {
  return withUsageErrors(option, () => parsePath(path));
}

/**
 * Runs `work`, turning any ValueError into a usage error that names the option.
 * @throws ColonnadeError `misconfigured`
 */
export function withUsageErrors<Result>(option: string, work: () => Result): Result {
  try {
    return work();
  } catch (error) {
    throw error instanceof ValueError ? usageError(`${option}: ${error.message}`) : error;
  }
}

/** Turns each scalar into a secret field, for a secret that cannot be encrypted as a whole. */
export function asSecretFields(out: Output, outline: Value): Value {
  const sealed = markScalarsSecret(outline);
  if (listMarkers(sealed).some(({ path }) => path.length > 0))
    out.note('warning: each field is encrypted separately, and the keys stay readable');
  return sealed;
}

/**
 * Builds the `value` or `outline` for a new pillar.
 * @throws the same errors as `askForSecrets`
 */
export async function buildNewPillarContent(
  out: Output,
  content: Value,
  { secret, hidden }: Record<'secret' | 'hidden', boolean>,
): Promise<{ value: Value; is_secret: boolean } | { outline: Value; hidden: boolean }> {
  const value = hidden ? undefined : outlineToValue(content);
  if (value !== undefined) return { value, is_secret: secret };
  return { outline: await askForSecrets(secret ? asSecretFields(out, content) : content, null), hidden };
}

/**
 * Prompts for the value of each empty `!secret`, unless that field is already stored.
 * @throws ColonnadeError `misconfigured` without a terminal | `value_invalid`
 */
export async function askForSecrets(outline: Value, stored: Value): Promise<Value> {
  const storedPaths = new Set(
    listMarkers(stored).flatMap((foundMarker) =>
      foundMarker.tag === '!sealed' && !isInList(foundMarker) ? [formatFieldPath(foundMarker.path)] : [],
    ),
  );
  const enteredSecrets = new Map<string, ValueObject>();
  for (const foundMarker of listMarkers(outline)) {
    const path = formatFieldPath(foundMarker.path);
    if (foundMarker.tag !== '!secret' || getMarkerContent(foundMarker.marker) !== null) continue;
    if (isInList(foundMarker) || !storedPaths.has(path))
      enteredSecrets.set(path, createMarker('!secret', await askForSecret(foundMarker)));
  }
  return mapMarkers(outline, ({ path, marker }) => enteredSecrets.get(formatFieldPath(path)) ?? marker);
}

async function askForSecret(foundMarker: FoundMarker): Promise<string> {
  const path = describeFieldPath(foundMarker.path);
  if (!canAsk()) {
    const advice = isInList(foundMarker)
      ? 'to keep a secret field that is in a list, copy its !sealed ID from "pillar get", or write !secret TEXT'
      : 'no secret field is stored there, so write !secret TEXT';
    throw usageError(
      `the !secret at ${path} is empty, and there is no terminal to prompt on; ${advice} in a file`,
    );
  }
  const text = await askHiddenTwice(`Secret for ${path}`);
  if (text.trim() !== '') return text;
  throw new ColonnadeError('value_invalid', `the secret for ${path} is empty, so nothing was stored`);
}

function isInList({ path }: FoundMarker): boolean {
  return path.some((step) => typeof step === 'number');
}
