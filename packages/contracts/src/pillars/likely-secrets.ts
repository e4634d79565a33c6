// Finds the readable values in an outline that are probably secrets. pillar-api refuses them on request, and the CLI
// keeps them out of the files and the Markdown that it writes.
import type { Value, ValueObject } from '@colonnade/value';
import {
  formatReference,
  getMarkerContent,
  getMarkerTag,
  isScalarTag,
  type PathStep,
  parseTextTemplate,
} from '@colonnade/value/outline';
import { matchesGlob } from '../text/globs.ts';
import { MERGE_OPTIONS_PILLAR } from './merge-options.ts';
import { looksSecret, namesSecret } from './secret-guess.ts';

/** Asks pillar-api to refuse likely secrets. Without it, `is_secret` alone decides, as in Salt.Box. */
export const GUESS_SECRETS_HEADER = 'colonnade-guess-secrets';
/** The globs of the paths that the guess must accept, percent-encoded and separated by commas. */
export const NOT_SECRET_HEADER = 'colonnade-not-secret';

export type ReadableScalar = {
  /** The path within the pillar, with `*` for any list item. */
  steps: PathStep[];
  exactSteps: PathStep[];
  /** Bytes are decoded, and each reference in a template is a slash, which no guessed password contains. */
  text: string;
  hasReferences: boolean;
  /** The variable's name, if the scalar is a field of a mapping such as `{name: DB_HOST, value: db}`. */
  pairName: string | undefined;
};

/** The guess reads every key above a value, so long keys would make it quadratic. */
const MAX_KEY_LENGTH = 100;
/** A key that is a regular expression, as in an nginx map, doesn't name its value. */
const PATTERN_KEY = /^~|\(\?/u;
const PAIR_NAME = /^[A-Za-z_][\w.-]{0,99}$/u;
/** Settings that are often kept next to secrets, each with the text that rules out a password. */
const SETTINGS: readonly (readonly [key: RegExp, text: RegExp])[] = [
  [/(?:rounds|iterations)$/iu, /^\d+$/u],
  [/(?:^|_)(?:domain|host|hostname)$/iu, /^[a-z][a-z0-9-]*(?:\.[a-z0-9-]+)*\.[a-z]{2,}$/u],
  [/^client_?id$/iu, /^[\w.-]+$/u],
];

/** Lists everything in an outline that a viewer can read, other than its keys, recipes and references. */
export function listReadableScalars(outline: Value): ReadableScalar[] {
  const scalars: ReadableScalar[] = [];
  const visit = (value: Value, exactSteps: PathStep[], pairName?: string): void => {
    const add = (text: string, hasReferences = false) => {
      const steps = exactSteps.map((step) => (typeof step === 'number' ? '*' : step));
      scalars.push({ steps, exactSteps, text, hasReferences, pairName });
    };
    const tag = getMarkerTag(value);
    if (value === null) return;
    if (typeof value !== 'object') add(String(value));
    else if (tag === undefined) {
      const name = Array.isArray(value) ? undefined : getPairName(value as ValueObject);
      for (const [step, member] of Array.isArray(value) ? value.entries() : Object.entries(value))
        visit(member as Value, [...exactSteps, step], name);
    } else if (isScalarTag(tag)) {
      const text = String(getMarkerContent(value as ValueObject));
      add(tag === '!binary' ? Buffer.from(text, 'base64').toString() : text);
    } else if (tag === '!text' || tag === '!secret-text') {
      const pieces = parseTextTemplate(String(getMarkerContent(value as ValueObject)));
      const text = pieces.map((piece) => (typeof piece === 'string' ? piece : '/')).join('');
      const hasReferences = pieces.some((piece) => typeof piece !== 'string');
      add(text, hasReferences);
    }
  };
  visit(outline, []);
  return scalars;
}

function getPairName({ name, key, value }: ValueObject): string | undefined {
  const text = name ?? key;
  return value !== undefined && typeof text === 'string' && PAIR_NAME.test(text) ? text : undefined;
}

/** @param keys the path to the outline, starting with the pillar's name */
export function findLikelySecrets(keys: readonly string[], outline: Value): ReadableScalar[] {
  // The keys of the merge options are the names of other pillars, such as `app_secrets`.
  if (keys[0] === MERGE_OPTIONS_PILLAR) return [];
  return listReadableScalars(outline).filter(({ exactSteps, text, hasReferences, pairName }) => {
    // Under any key, a template's references may supply the secret.
    if (hasReferences) return looksSecret([], text);
    const names = [...keys, ...exactSteps.filter((step) => typeof step === 'string')]
      .map((key) => key.slice(-MAX_KEY_LENGTH))
      .map((key) => (PATTERN_KEY.test(key) ? '' : key));
    if (pairName !== undefined) {
      const field = exactSteps.at(-1);
      if (field === 'value' && namesSecret(pairName) && looksSecret([pairName], text)) return true;
      // With a digit, the field `key` may hold a real key.
      if (field === 'key' && text === pairName && !/\d/u.test(text)) names.pop();
    }
    const isSetting = SETTINGS.some(([key, form]) => key.test(names.at(-1) ?? '') && form.test(text));
    return looksSecret(isSetting ? [] : names, text);
  });
}

/** Whether a glob covers the scalar's path or one of its parents, with or without the positions in lists. */
export function isListedAsNotSecret(
  globs: readonly string[],
  name: string,
  { steps, exactSteps }: Pick<ReadableScalar, 'steps' | 'exactSteps'>,
): boolean {
  if (globs.length === 0) return false;
  const paths = [steps, exactSteps, steps.filter((step) => step !== '*')].flatMap((spelling) =>
    Array.from({ length: spelling.length + 1 }, (_, length) =>
      formatReference(name, spelling.slice(0, length)),
    ),
  );
  return globs.some((glob) => paths.some((path) => glob === path || matchesGlob(glob, path)));
}
