// An item's label is the plain field that tells it from the other items of its list, such as `name: ann`.
import { hash } from 'node:crypto';
import { isMapping, orderedKeys, stringifyCanonical, type Value } from '@colonnade/value';
import { getMarkerTag, getMember, getRecipe, listMarkers, type MarkerTag } from '@colonnade/value/outline';

/** A plain field with its value, or a key that holds a mapping or a list. `nameKey` is set for one of `NAME_KEYS`. */
type Trait = { id: string; nameKey?: string | undefined };
type LabelMatch = { index: number; nameKey: string | undefined };

/** These keys are tried first, and then the others in the order in which they are written. */
export const NAME_KEYS: readonly string[] = ['name', 'id', 'user', 'username', 'path'];

const SECRET_TAGS: readonly (MarkerTag | undefined)[] = [
  '!sealed',
  '!generate',
  '!secret-ref',
  '!secret-text',
];

export function isSecretField(value: Value): boolean {
  return SECRET_TAGS.includes(getMarkerTag(value));
}

/**
 * Returns a function that finds the earlier item that had an edited item's label and all its secrets, except new ones.
 * @param unpaired the indexes that are not paired yet. Each match is removed from it
 */
export function createLabelMatcher(
  before: readonly Value[],
  unpaired: Set<number>,
): (item: Value) => LabelMatch | undefined {
  const traits = before.map((item) => [...iterateTraits(item)]);
  const holders = Map.groupBy(traits.flat(), ({ id }) => id);
  const secretsByItem = before.map(collectSecrets);
  const knownSecrets = new Set(secretsByItem.flatMap((secrets) => [...secrets]));
  const byLabel = new Map<string | undefined, LabelMatch>();
  for (const index of unpaired) {
    const label = traits[index]?.find(({ id }) => holders.get(id)?.length === 1);
    byLabel.set(label?.id, { index, nameKey: label?.nameKey });
  }
  return (item) => {
    const secrets = collectSecrets(item).intersection(knownSecrets);
    for (const { id } of secrets.size === 0 ? [] : iterateTraits(item)) {
      const match = byLabel.get(id);
      if (
        match !== undefined &&
        secretsByItem[match.index]?.isSupersetOf(secrets) &&
        unpaired.delete(match.index)
      )
        return match;
    }
    return undefined;
  };
}

/** @param path a hash, so that a long key is not repeated for every field below it */
function* iterateTraits(value: Value, path = ''): Generator<Trait> {
  const keys = isMapping(value) ? orderedKeys(value) : [];
  const steps = Array.isArray(value)
    ? value.keys()
    : new Set([...NAME_KEYS.filter((key) => keys.includes(key)), ...keys]);
  for (const step of getMarkerTag(value) === undefined ? steps : []) {
    const member = getMember(value, step);
    if (isSecretField(member)) continue;
    const pathHash = hash('sha256', JSON.stringify([path, step]));
    if (Array.isArray(member) || (isMapping(member) && getMarkerTag(member) === undefined)) {
      yield { id: pathHash };
      yield* iterateTraits(member, pathHash);
    } else {
      const nameKey = path === '' ? NAME_KEYS.find((key) => key === step) : undefined;
      yield { id: pathHash + stringifyCanonical(member), nameKey };
    }
  }
}

function collectSecrets(item: Value): Set<string> {
  return new Set(
    listMarkers(item)
      .filter(({ marker }) => isSecretField(marker))
      .map(({ tag, marker }) => stringifyCanonical(tag === '!generate' ? getRecipe(marker) : marker)),
  );
}
