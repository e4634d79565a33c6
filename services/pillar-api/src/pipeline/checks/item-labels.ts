// An item's label is the plain field that tells it from the other items of its list, such as `name: ann`.
import { hash } from 'node:crypto';
import { canonicalText, isMapping, keysOf, type Value } from '@colonnade/value';
import { markersIn, memberOf, recipeOf, type Tag, tagOf } from '@colonnade/value/outline';

/** A plain field with its value, or a key that holds a mapping or a list. `nameKey` is set for one of `NAME_KEYS`. */
type Trait = { id: string; nameKey?: string | undefined };
type Labeled = { at: number; nameKey: string | undefined };

/** These keys are tried first, and then the others in the order in which they are written. */
export const NAME_KEYS: readonly string[] = ['name', 'id', 'user', 'username', 'path'];

const SECRET_TAGS: readonly (Tag | undefined)[] = ['!sealed', '!generate', '!secret-ref', '!secret-text'];

export function isSecretField(value: Value): boolean {
  return SECRET_TAGS.includes(tagOf(value));
}

/**
 * Returns a function that finds the earlier item that had an edited item's label and all its secrets, except new ones.
 * @param free the indexes that are not paired yet. Each match is removed from it
 */
export function createLabelMatcher(
  before: readonly Value[],
  free: Set<number>,
): (item: Value) => Labeled | undefined {
  const traits = before.map((item) => [...traitsOf(item)]);
  const holders = Map.groupBy(traits.flat(), ({ id }) => id);
  const held = before.map(secretsOf);
  const known = new Set(held.flatMap((secrets) => [...secrets]));
  const byLabel = new Map<string | undefined, Labeled>();
  for (const at of free) {
    const label = traits[at]?.find(({ id }) => holders.get(id)?.length === 1);
    byLabel.set(label?.id, { at, nameKey: label?.nameKey });
  }
  return (item) => {
    const secrets = secretsOf(item).intersection(known);
    for (const { id } of secrets.size === 0 ? [] : traitsOf(item)) {
      const found = byLabel.get(id);
      if (found !== undefined && held[found.at]?.isSupersetOf(secrets) && free.delete(found.at)) return found;
    }
    return undefined;
  };
}

/** @param path a hash, so that a long key is not repeated for every field below it */
function* traitsOf(value: Value, path = ''): Generator<Trait> {
  const keys = isMapping(value) ? keysOf(value) : [];
  const steps = Array.isArray(value)
    ? value.keys()
    : new Set([...NAME_KEYS.filter((key) => keys.includes(key)), ...keys]);
  for (const step of tagOf(value) === undefined ? steps : []) {
    const member = memberOf(value, step);
    if (isSecretField(member)) continue;
    const place = hash('sha256', JSON.stringify([path, step]));
    if (Array.isArray(member) || (isMapping(member) && tagOf(member) === undefined)) {
      yield { id: place };
      yield* traitsOf(member, place);
    } else {
      const nameKey = path === '' ? NAME_KEYS.find((key) => key === step) : undefined;
      yield { id: place + canonicalText(member), nameKey };
    }
  }
}

function secretsOf(item: Value): Set<string> {
  return new Set(
    markersIn(item)
      .filter(({ marker }) => isSecretField(marker))
      .map(({ tag, marker }) => canonicalText(tag === '!generate' ? recipeOf(marker) : marker)),
  );
}
