import { DEFAULT_MAX_DELETIONS, formatFileScope, formatQuantity } from '@colonnade/contracts';
import type { EstateStore, PillarRecord } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import { type FoundMarker, formatFieldPath, formatReference, listMarkers } from '@colonnade/value/outline';
import { getSealedIdOutline } from '../secrets/sealed-ids.ts';
import type { ComparisonContext, FileDifference, SecretOrigin } from './comparison.ts';
import { isPathInsideList } from './file-form.ts';
import type { ResolvedMoves } from './moves.ts';
import { getSecretId, keepsGeneratedValue, listSecretMarkers } from './secret-markers.ts';
import { describeSecretLocation } from './secret-origins.ts';
import { suggestMovedEntry } from './suggest-move.ts';

// Keeps an apply from losing data unless estate.yaml allows it. Changes to that file go through review too.

const MOVED_HINT = 'If it was renamed or moved, list it under "moved" instead, which keeps its value';

export function checkDeletionLimit({ head, moves, differences, problems }: ComparisonContext): void {
  const maxDeletions = head.max_deletions ?? DEFAULT_MAX_DELETIONS;
  const count = differences.reduce((sum, difference) => sum + countDeletions(difference, moves), 0);
  if (count <= maxDeletions) return;
  const collections = differences.filter(({ planned }) => planned.kind === 'collection');
  const [deleted, ...otherDeleted] = collections.filter(({ after }) => after === undefined);
  const [added, ...otherAdded] = collections.filter(({ before }) => before === undefined);
  const looksRenamed =
    deleted && added && otherDeleted.length + otherAdded.length + moves.collections.size === 0;
  const hint = looksRenamed
    ? `. ${formatFileScope(deleted.scope)} is deleted. ${suggestMovedEntry(formatFileScope(deleted.scope), formatFileScope(added.scope))}`
    : '';
  const detail = `the plan has ${formatQuantity(count, 'deletion')}, but max_deletions is ${maxDeletions}; if this is intended, raise it in estate.yaml${hint}`;
  problems.push({ code: 'deletions', detail });
}

/** A renamed collection is deleted and created again, but that loses neither it nor its schemas and members. */
function countDeletions(
  { scope, planned, before, after }: FileDifference,
  { collections }: ResolvedMoves,
): number {
  if (planned.kind === 'minion') {
    const keptIds = (after as string[]).flatMap((id) => [id, collections.get(id)]);
    return ((before ?? []) as string[]).filter((id) => !keptIds.includes(id)).length;
  }
  const isRenamed = scope.kind === 'collection' && [...collections.values()].includes(scope.id);
  return after === undefined && (planned.kind === 'pillar' || !isRenamed) ? 1 : 0;
}

/**
 * Lists what happens to secrets, and guards against losing generated values. Renaming a recipe in git looks harmless,
 * but gives every minion a new password.
 * @param movedByHand pillars that need a pull, because an entry under `moved` would undo their move
 */
export function checkSecretLoss(
  comparison: ComparisonContext,
  movedByHand: ReadonlySet<PillarRecord | undefined>,
): void {
  const { head, differences, problems, notes, secrets, suggester } = comparison;
  const keptIdsByPid = new Map<string, Set<string>>();
  for (const origin of differences.flatMap(({ origins = [] }) => origins)) {
    if (origin.op !== 'keep') secrets.push({ op: origin.op, detail: origin.detail });
    const { at, marker, source } = origin;
    if (at.tag === '!generate' && !keepsGeneratedValue(marker, at.marker)) continue;
    keptIdsByPid.set(
      source.pid,
      (keptIdsByPid.get(source.pid) ?? new Set<string>()).add(getSecretId(marker)),
    );
  }
  const unused = new Set(head.drop_generated);
  for (const { scope, pillar, line, stored, movedFrom, after, origins = [] } of differences) {
    const recipes = listSecretMarkers(after).filter(({ tag }) => tag === '!generate');
    for (const { path } of recipes.filter((recipe) => !origins.some(({ at }) => isSamePath(at, recipe))))
      unused.delete(formatReference(pillar?.name ?? '', path));
    if (stored === undefined) continue;
    const location = { scope: movedFrom ?? scope, name: stored.name };
    for (const oldSecret of listSecretMarkers(getSealedIdOutline(stored))) {
      const keptOrigin = origins.find(
        ({ op, marker }) => op === 'keep' && getSecretId(marker) === getSecretId(oldSecret.marker),
      );
      if (
        movedFrom &&
        pillar &&
        keptOrigin &&
        keptIdsByPid.get(stored.pid)?.has(getSecretId(oldSecret.marker))
      ) {
        const to = describeSecretLocation({ scope, name: pillar.name }, keptOrigin.at.path);
        secrets.push({
          op: 'move',
          detail: `${describeSecretLocation(location, oldSecret.path)} moves to ${to}.`,
        });
      }
      if (keptIdsByPid.get(stored.pid)?.has(getSecretId(oldSecret.marker)) || isReplaced(oldSecret, origins))
        continue;
      const reference = formatReference(stored.name, oldSecret.path);
      if (oldSecret.tag === '!generate') unused.delete(reference);
      if (oldSecret.tag !== '!generate' || head.drop_generated?.includes(reference)) {
        secrets.push({ op: 'remove', detail: describeSecretLocation(location, oldSecret.path) });
        continue;
      }
      if (movedByHand.has(stored)) continue;
      const isRegenerated = recipes.some((recipe) => isSamePath(recipe, oldSecret));
      const suggestion = isRegenerated
        ? undefined
        : (suggester.forLost({ ...oldSecret, ...location }) ?? MOVED_HINT);
      const detail = `${formatFileScope(location.scope)}: the generated value ${reference} would be ${isRegenerated ? 'regenerated' : 'dropped'}; if this is intended, list its path under drop_generated in estate.yaml`;
      const field = formatFieldPath(oldSecret.path);
      problems.push({
        code: 'generated',
        line,
        field,
        detail: suggestion ? `${detail}. ${suggestion}` : detail,
      });
    }
  }
  for (const path of unused)
    notes.push(`drop_generated lists ${path}, which this plan keeps. Remove it from estate.yaml.`);
}

function isSamePath(a: FoundMarker, b: FoundMarker): boolean {
  return formatFieldPath(a.path) === formatFieldPath(b.path);
}

/** The notice about the new secret already says that it replaces this one. */
function isReplaced(oldSecret: FoundMarker, origins: readonly SecretOrigin[]): boolean {
  if (oldSecret.tag !== '!sealed' || isPathInsideList(oldSecret.path)) return false;
  return origins.some(({ op, at }) => op !== 'keep' && at.tag === '!sealed' && isSamePath(at, oldSecret));
}

/**
 * Keeps an apply from dropping a hidden pillar's secret that the files have never pulled. A successful apply doesn't
 * prove that they have, because it keeps the hidden pillars that they never contained.
 */
export async function checkUnpulledSecrets(
  store: Pick<EstateStore, 'getVersionBefore'>,
  { head: { seen }, differences, problems }: ComparisonContext,
): Promise<void> {
  const countStored = (form: Value = null) =>
    listMarkers(form).filter(({ tag }) => tag === '!secret' || tag === '!sealed').length;
  for (const { scope, pillar, line, hidden, before, after, stored: storedPillar } of differences) {
    if (pillar === undefined || !hidden?.[0] || countStored(after) >= countStored(before)) continue;
    if (
      storedPillar === undefined ||
      (await store.getVersionBefore(storedPillar.pid, seen + 1)) !== undefined
    )
      continue;
    const detail = `${formatFileScope(scope)}: the hidden pillar ${formatReference(pillar.name)} has a secret that has not been pulled yet`;
    problems.push({ code: 'drift', line, detail });
  }
}
