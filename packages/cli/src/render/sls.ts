import { createHash } from 'node:crypto';
import { ColonnadeError } from '@colonnade/contracts';
import {
  compareCodePoints,
  getRawJson,
  outlineToYaml,
  parseValue,
  toOrderedObject,
  type Value,
  valuesEqualWithKeyOrder,
  valueToYaml,
} from '@colonnade/value';
import { encodeOutlineKey, valueToOutline } from '@colonnade/value/outline';

/** A minion's merged pillar. The values named in `marked` are outlines, with numeric keys, bytes or large integers. */
export type RenderedMinion = {
  id: string;
  pillar: { readonly [name: string]: Value };
  marked?: readonly string[];
  /** A replacement for the bridge's status. Without it, the key is left out. */
  status?: Value;
};

const MAX_NAME_LENGTH = 64;
/** References can nest a merged value deeper than a stored one. */
const ANY_DEPTH = { maxDepth: Number.POSITIVE_INFINITY };
/** The bridge replaces this pillar with its own status. */
const STATUS_KEY = 'colonnade';

/**
 * Salt evaluates every target for every minion, so a target per minion would take quadratic time. This top file repeats
 * `toSlsName` instead. It reads `opts`, because a minion can forge its `id` grain. The target has two stars so
 * that it doesn't replace the usual target of a top file that includes this one.
 */
export const TOP_FILE_CONTENT = `#!jinja|yaml
# Written by colonnade render. Each minion gets the file in minions/ that is named after its ID, with
# underscores for dots. If the ID is long, or has characters other than a-z, 0-9, dots and hyphens,
# the name ends with the ID's SHA-256.
{% set id = opts['id'] | string %}
{% set name = (id | regex_replace('[^A-Za-z0-9-]', '_') | lower)[:${MAX_NAME_LENGTH}] %}
'{{ saltenv }}':
  '**':
    - ignore_missing: true
    - minions.{{ name if name | replace('_', '.') == id else name ~ '_' ~ id | sha256 }}
`;

/**
 * Returns a name that is safe in a path, an SLS name and a glob, and unique even where case is ignored. A name with a
 * hash is longer than any name without one, so no ID can claim another minion's file.
 */
export function toSlsName(id: string): string {
  const name = id
    .replace(/[^A-Za-z0-9-]/gu, '_')
    .toLowerCase()
    .slice(0, MAX_NAME_LENGTH);
  return name.replaceAll('_', '.') === id ? name : `${name}_${createHash('sha256').update(id).digest('hex')}`;
}

/**
 * Returns a function that writes a minion's pillar as YAML, with the names sorted as the bridge sorts them. Most values
 * are shared between minions, so it reuses the last text of each name.
 * @throws ColonnadeError `unprocessable` for a pillar that an SLS file cannot hold
 */
export function createSlsFormatter(): (minion: RenderedMinion) => string {
  const lastByName = new Map<string, { outline: Value; text: string }>();
  const formatEntry = (name: string, value: Value, isMarked: boolean): string => {
    const json = typeof value === 'object' && value !== null ? getRawJson(value) : undefined;
    const parsed = json === undefined ? value : parseValue(json, ANY_DEPTH);
    const outline = isMarked ? parsed : valueToOutline(parsed);
    const cached = lastByName.get(name);
    if (cached !== undefined && valuesEqualWithKeyOrder(cached.outline, outline)) return cached.text;
    const text = outlineToYaml(toOrderedObject([[encodeOutlineKey(name), outline]]), ANY_DEPTH);
    lastByName.set(name, { outline, text });
    return text;
  };
  return ({ id, pillar, marked = [], status }) => {
    if (Object.hasOwn(pillar, 'include'))
      throw new ColonnadeError(
        'unprocessable',
        `${id} has a pillar named include, which Salt would read as a list of SLS files to include. Rename the pillar.`,
      );
    const texts = Object.keys(pillar)
      .filter((name) => name !== STATUS_KEY)
      .sort(compareCodePoints)
      .map((name) => formatEntry(name, pillar[name] ?? null, marked.includes(name)));
    if (status !== undefined) texts.push(formatEntry(STATUS_KEY, status, false));
    // Without the closing `...`, the gpg renderer would strip the final newline of a multiline string.
    return `# The pillar of ${valueToYaml(id)}${texts.join('') || '{}\n'}...\n`;
  };
}
