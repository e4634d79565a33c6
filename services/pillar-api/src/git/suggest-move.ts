// Guesses the `moved` entry that is missing when one secret leaves the files and another appears.
import { type FileScope, nameScope } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import { type FoundMarker, tagOf, writePath, writeReference } from '@colonnade/value/outline';
import { secretOutline } from '../secrets/sealed-ids.ts';
import { isInList } from './file-form.ts';
import type { Filed, Moves } from './moves.ts';
import { type OwnedEstate, placeOf } from './owned-estate.ts';
import { fieldAt, idOf, secretsIn } from './secret-markers.ts';

/** A secret in a file or in the store. */
export type Spot = FoundMarker & { scope: FileScope; name: string };

/** Each function returns a sentence with the entry, or undefined if no single secret is the likely counterpart. */
export type MoveSuggester = Record<'forNew' | 'forLost', (secret: Spot) => string | undefined>;

/** A plan lists no more problems than this, and each suggestion compares all candidates. */
const MAX_SUGGESTIONS = 100;

export function suggestEntry(from: string, to: string): string {
  const entry = `{from: ${JSON.stringify(from)}, to: ${JSON.stringify(to)}}`;
  return `If it was renamed or moved, add this to the list under "moved" in estate.yaml: ${entry}`;
}

export function createMoveSuggester(estate: OwnedEstate, fileIndex: Filed, moves: Moves): MoveSuggester {
  let remaining = MAX_SUGGESTIONS;
  let lost: Spot[] | undefined;
  let added: Spot[] | undefined;
  // A pillar that already has an entry is compared across its move, so that its secrets don't compete for a match.
  const getStoredOutline = (key: string) =>
    secretOutline((moves.pillars.get(key) ?? estate.pillars.get(key))?.pillar);
  const destinations = new Map([...moves.pillars].map(([key, { pillar }]) => [pillar.pid, key]));
  const listLost = () =>
    [...estate.pillars].flatMap(([key, { scope, pillar }]) =>
      findUnmatched(
        scope,
        pillar.name,
        secretOutline(pillar),
        fileIndex.pillars.get(destinations.get(pillar.pid) ?? key)?.form,
      ),
    );
  const listAdded = () =>
    [...fileIndex.pillars].flatMap(([key, { scope, name, form }]) =>
      findUnmatched(scope, name, form, getStoredOutline(key)),
    );

  const looksRenamed = (from: FileScope, to: FileScope) =>
    from.kind === 'collection' &&
    to.kind === 'collection' &&
    !fileIndex.collections.has(from.id) &&
    !estate.collections.has(to.id);

  /** A shared scope counts most, because renaming a field is more common than moving it to another scope. */
  function scoreSimilarity(from: Spot, to: Spot): number {
    const isSameScope = nameScope(from.scope) === nameScope(to.scope) || looksRenamed(from.scope, to.scope);
    const isSamePath = writePath(from.path) === writePath(to.path);
    return 3 * Number(isSameScope) + 2 * Number(from.name === to.name) + 2 * Number(isSamePath);
  }

  function suggest(from: Spot | undefined, to: Spot | undefined): string | undefined {
    if (from === undefined || to === undefined) return undefined;
    const isSamePath = writePath(from.path) === writePath(to.path);
    if (isSamePath && from.name === to.name && looksRenamed(from.scope, to.scope))
      return suggestEntry(nameScope(from.scope), nameScope(to.scope));
    const isWholePillar =
      isSamePath &&
      !fileIndex.pillars.has(placeOf(from.scope, from.name)) &&
      !estate.pillars.has(placeOf(to.scope, to.name));
    const formatSide = ({ scope, name, path }: Spot) =>
      `${nameScope(scope)} ${writeReference(name, isWholePillar ? [] : path)}`;
    return suggestEntry(formatSide(from), formatSide(to));
  }

  return {
    forNew(secret) {
      remaining -= 1;
      lost ??= listLost();
      return remaining < 0
        ? undefined
        : suggest(
            findClosest(secret, lost, (other) => scoreSimilarity(other, secret)),
            secret,
          );
    },
    forLost(secret) {
      remaining -= 1;
      added ??= listAdded();
      return remaining < 0
        ? undefined
        : suggest(
            secret,
            findClosest(secret, added, (other) => scoreSimilarity(secret, other)),
          );
    },
  };
}

/** Lists the secrets of `outline` that have no counterpart in `other`. */
function findUnmatched(scope: FileScope, name: string, outline: Value, other: Value = null): Spot[] {
  const ids = new Set(secretsIn(other).map(({ marker }) => idOf(marker)));
  const isMatched = ({ tag, marker, path }: FoundMarker) => {
    if (tag === '!sealed' && isInList(path)) return ids.has(idOf(marker));
    const otherTag = tagOf(fieldAt(other, path) ?? null);
    return tag === '!generate' ? otherTag === tag : otherTag === '!secret' || otherTag === '!sealed';
  };
  return secretsIn(outline).flatMap((secret) => (isMatched(secret) ? [] : { ...secret, scope, name }));
}

function findClosest(
  secret: Spot,
  candidates: readonly Spot[],
  getScore: (other: Spot) => number,
): Spot | undefined {
  const isCompatible = ({ tag, marker }: Spot) =>
    secret.tag === '!sealed'
      ? tag === '!sealed' && idOf(marker) === idOf(secret.marker)
      : (tag === '!generate') === (secret.tag === '!generate');
  const [best, next] = candidates
    .filter(isCompatible)
    .map((other) => ({ other, score: getScore(other) }))
    .sort((a, b) => b.score - a.score);
  return best?.score === next?.score ? undefined : best?.other;
}
