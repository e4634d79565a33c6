// Guesses the `moved` entry that is missing when one secret leaves the files and another appears.
import { type FileScope, formatFileScope } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import { type FoundMarker, formatFieldPath, formatReference, getMarkerTag } from '@colonnade/value/outline';
import { getSealedIdOutline } from '../secrets/sealed-ids.ts';
import { isPathInsideList } from './file-form.ts';
import type { FileIndex, ResolvedMoves } from './moves.ts';
import { type OwnedEstate, toScopedPillarKey } from './owned-estate.ts';
import { getFieldAt, getSecretId, listSecretMarkers } from './secret-markers.ts';

/** A secret in a file or in the store. */
export type LocatedSecret = FoundMarker & { scope: FileScope; name: string };

/** Each function returns a sentence with the entry, or undefined if no single secret is the likely counterpart. */
export type MoveSuggester = Record<'forNew' | 'forLost', (secret: LocatedSecret) => string | undefined>;

/** A plan lists no more problems than this, and each suggestion compares all candidates. */
const MAX_SUGGESTIONS = 100;

export function suggestMovedEntry(from: string, to: string): string {
  const entry = `{from: ${JSON.stringify(from)}, to: ${JSON.stringify(to)}}`;
  return `If it was renamed or moved, add this to the list under "moved" in estate.yaml: ${entry}`;
}

export function createMoveSuggester(
  estate: OwnedEstate,
  fileIndex: FileIndex,
  moves: ResolvedMoves,
): MoveSuggester {
  let remaining = MAX_SUGGESTIONS;
  let lost: LocatedSecret[] | undefined;
  let added: LocatedSecret[] | undefined;
  // A pillar that already has an entry is compared across its move, so that its secrets don't compete for a match.
  const getStoredOutline = (key: string) =>
    getSealedIdOutline((moves.pillars.get(key) ?? estate.pillars.get(key))?.pillar);
  const destinations = new Map([...moves.pillars].map(([key, { pillar }]) => [pillar.pid, key]));
  const listLost = () =>
    [...estate.pillars].flatMap(([key, { scope, pillar }]) =>
      findUnmatched(
        scope,
        pillar.name,
        getSealedIdOutline(pillar),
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
  function scoreSimilarity(from: LocatedSecret, to: LocatedSecret): number {
    const isSameScope =
      formatFileScope(from.scope) === formatFileScope(to.scope) || looksRenamed(from.scope, to.scope);
    const isSamePath = formatFieldPath(from.path) === formatFieldPath(to.path);
    return 3 * Number(isSameScope) + 2 * Number(from.name === to.name) + 2 * Number(isSamePath);
  }

  function suggest(from: LocatedSecret | undefined, to: LocatedSecret | undefined): string | undefined {
    if (from === undefined || to === undefined) return undefined;
    const isSamePath = formatFieldPath(from.path) === formatFieldPath(to.path);
    if (isSamePath && from.name === to.name && looksRenamed(from.scope, to.scope))
      return suggestMovedEntry(formatFileScope(from.scope), formatFileScope(to.scope));
    const isWholePillar =
      isSamePath &&
      !fileIndex.pillars.has(toScopedPillarKey(from.scope, from.name)) &&
      !estate.pillars.has(toScopedPillarKey(to.scope, to.name));
    const formatSide = ({ scope, name, path }: LocatedSecret) =>
      `${formatFileScope(scope)} ${formatReference(name, isWholePillar ? [] : path)}`;
    return suggestMovedEntry(formatSide(from), formatSide(to));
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
function findUnmatched(scope: FileScope, name: string, outline: Value, other: Value = null): LocatedSecret[] {
  const ids = new Set(listSecretMarkers(other).map(({ marker }) => getSecretId(marker)));
  const isMatched = ({ tag, marker, path }: FoundMarker) => {
    if (tag === '!sealed' && isPathInsideList(path)) return ids.has(getSecretId(marker));
    const otherTag = getMarkerTag(getFieldAt(other, path) ?? null);
    return tag === '!generate' ? otherTag === tag : otherTag === '!secret' || otherTag === '!sealed';
  };
  return listSecretMarkers(outline).flatMap((secret) =>
    isMatched(secret) ? [] : { ...secret, scope, name },
  );
}

function findClosest(
  secret: LocatedSecret,
  candidates: readonly LocatedSecret[],
  getScore: (other: LocatedSecret) => number,
): LocatedSecret | undefined {
  const isCompatible = ({ tag, marker }: LocatedSecret) =>
    secret.tag === '!sealed'
      ? tag === '!sealed' && getSecretId(marker) === getSecretId(secret.marker)
      : (tag === '!generate') === (secret.tag === '!generate');
  const [best, next] = candidates
    .filter(isCompatible)
    .map((other) => ({ other, score: getScore(other) }))
    .sort((a, b) => b.score - a.score);
  return best?.score === next?.score ? undefined : best?.other;
}
