import { ValueError } from './errors.ts';
import { toOrderedObject } from './key-order.ts';
import { createMarker, isMarkerTag, REFERENCE_TAGS } from './outline/markers.ts';
import { isMapping, type Value } from './value.ts';

/** Converts YAML tags to markers. */

export const BINARY_TAG = 'tag:yaml.org,2002:binary';

/**
 * Converts a tagged scalar to a marker. `text` is null for an empty `!secret`.
 * @throws ValueError
 */
export function readTaggedScalar(tag: string, text: string | null): Value {
  if (tag === BINARY_TAG) return createMarker('!binary', (text ?? '').replaceAll(/\s/gu, ''));
  if (!isMarkerTag(tag)) throw createUnknownTagError();
  if (tag === '!remove') return createMarker(tag, text || null);
  return createMarker(tag, tag === '!generate' ? toOrderedObject([['type', text]]) : text);
}

/**
 * Converts a tagged mapping or list to a marker. `!secret {value: 5}` is the syntax for a non-string secret.
 * @throws ValueError
 */
export function readTaggedCollection(tag: string, collection: Value): Value {
  if (!isMarkerTag(tag)) throw createUnknownTagError();
  if (tag === '!generate') return createMarker(tag, collection);
  if (tag === '!remove') throw new ValueError('syntax', '!remove takes no value');
  if (tag !== '!secret') throw new ValueError('syntax', `${tag} takes text: put what follows it in quotes`);
  if (isMapping(collection) && Object.keys(collection).join() === 'value')
    return createMarker(tag, collection.value ?? null);
  throw new ValueError(
    'syntax',
    '!secret takes one string: quote it, or mark each field of a mapping or list',
  );
}

/** The message omits the tag, because it may be a password that begins with `!`. */
function createUnknownTagError(): ValueError {
  const knownTags = ['!secret', '!sealed', ...REFERENCE_TAGS, '!generate', '!remove', '!!binary'].join(', ');
  return new ValueError(
    'syntax',
    `a tag that is not one of ${knownTags}; quote a string that begins with "!"`,
  );
}
