import { DEFAULT_MAX_DELETIONS, nameScope, quantity } from '@colonnade/contracts';
import type { EstateStore, PillarRecord } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import { type FoundMarker, markersIn, writePath, writeReference } from '@colonnade/value/outline';
import { secretOutline } from '../secrets/sealed-ids.ts';
import type { Comparison, Difference, Origin } from './comparison.ts';
import { isInList } from './file-form.ts';
import type { Moves } from './moves.ts';
import { nameSecret } from './origins.ts';
import { idOf, keepsValue, secretsIn } from './secret-markers.ts';
import { suggestEntry } from './suggest-move.ts';

// Keeps an apply from losing data unless estate.yaml allows it. Changes to that file go through review too.

const MOVED_HINT = 'If it was renamed or moved, list it under "moved" instead, which keeps its value';

export function checkDeletions({ head, moves, differences, problems }: Comparison): void {
  const maxDeletions = head.max_deletions ?? DEFAULT_MAX_DELETIONS;
  const count = differences.reduce((sum, difference) => sum + countDeletions(difference, moves), 0);
  if (count <= maxDeletions) return;
  const collections = differences.filter(({ planned }) => planned.kind === 'collection');
  const [deleted, ...otherDeleted] = collections.filter(({ after }) => after === undefined);
  const [added, ...otherAdded] = collections.filter(({ before }) => before === undefined);
  const looksRenamed =
    deleted && added && otherDeleted.length + otherAdded.length + moves.collections.size === 0;
  const hint = looksRenamed
    ? `. ${nameScope(deleted.scope)} is deleted. ${suggestEntry(nameScope(deleted.scope), nameScope(added.scope))}`
    : '';
  const detail = `the plan has ${quantity(count, 'deletion')}, but max_deletions is ${maxDeletions}; if this is intended, raise it in estate.yaml${hint}`;
  problems.push({ code: 'deletions', detail });
}

/** A renamed collection is deleted and created again, but that loses neither it nor its schemas and members. */
function countDeletions({ scope, planned, before, after }: Difference, { collections }: Moves): number {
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
export function checkSecrets(
  comparison: Comparison,
  movedByHand: ReadonlySet<PillarRecord | undefined>,
): void {
  const { head, differences, problems, notes, secrets, suggester } = comparison;
  const keptIdsByPid = new Map<string, Set<string>>();
  for (const origin of differences.flatMap(({ origins = [] }) => origins)) {
    if (origin.op !== 'keep') secrets.push({ op: origin.op, detail: origin.detail });
    const { at, marker, source } = origin;
    if (at.tag === '!generate' && !keepsValue(marker, at.marker)) continue;
    keptIdsByPid.set(source.pid, (keptIdsByPid.get(source.pid) ?? new Set<string>()).add(idOf(marker)));
  }
  const unused = new Set(head.drop_generated);
  for (const { scope, pillar, line, stored, movedFrom, after, origins = [] } of differences) {
    const recipes = secretsIn(after).filter(({ tag }) => tag === '!generate');
    for (const { path } of recipes.filter((recipe) => !origins.some(({ at }) => isSamePath(at, recipe))))
      unused.delete(writeReference(pillar?.name ?? '', path));
    if (stored === undefined) continue;
    const place = { scope: movedFrom ?? scope, name: stored.name };
    for (const oldSecret of secretsIn(secretOutline(stored))) {
      const keptOrigin = origins.find(
        ({ op, marker }) => op === 'keep' && idOf(marker) === idOf(oldSecret.marker),
      );
      if (movedFrom && pillar && keptOrigin && keptIdsByPid.get(stored.pid)?.has(idOf(oldSecret.marker))) {
        const to = nameSecret({ scope, name: pillar.name }, keptOrigin.at.path);
        secrets.push({ op: 'move', detail: `${nameSecret(place, oldSecret.path)} moves to ${to}.` });
      }
      if (keptIdsByPid.get(stored.pid)?.has(idOf(oldSecret.marker)) || isReplaced(oldSecret, origins))
        continue;
      const reference = writeReference(stored.name, oldSecret.path);
      if (oldSecret.tag === '!generate') unused.delete(reference);
      if (oldSecret.tag !== '!generate' || head.drop_generated?.includes(reference)) {
        secrets.push({ op: 'remove', detail: nameSecret(place, oldSecret.path) });
        continue;
      }
      if (movedByHand.has(stored)) continue;
      const isRegenerated = recipes.some((recipe) => isSamePath(recipe, oldSecret));
      const suggestion = isRegenerated
        ? undefined
        : (suggester.forLost({ ...oldSecret, ...place }) ?? MOVED_HINT);
      const detail = `${nameScope(place.scope)}: the generated value ${reference} would be ${isRegenerated ? 'regenerated' : 'dropped'}; if this is intended, list its path under drop_generated in estate.yaml`;
      const field = writePath(oldSecret.path);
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
  return writePath(a.path) === writePath(b.path);
}

/** The notice about the new secret already says that it replaces this one. */
function isReplaced(oldSecret: FoundMarker, origins: readonly Origin[]): boolean {
  if (oldSecret.tag !== '!sealed' || isInList(oldSecret.path)) return false;
  return origins.some(({ op, at }) => op !== 'keep' && at.tag === '!sealed' && isSamePath(at, oldSecret));
}

/**
 * Keeps an apply from dropping a hidden pillar's secret that the files have never pulled. A successful apply doesn't
 * prove that they have, because it skips hidden pillars that are not in the files.
 */
export async function checkUnseenSecrets(
  store: Pick<EstateStore, 'getVersionBefore'>,
  { head: { seen }, differences, problems }: Comparison,
): Promise<void> {
  const countStored = (form: Value = null) =>
    markersIn(form).filter(({ tag }) => tag === '!secret' || tag === '!sealed').length;
  for (const { scope, pillar, line, hidden, before, after, stored: storedPillar } of differences) {
    if (pillar === undefined || !hidden?.[0] || countStored(after) >= countStored(before)) continue;
    if (
      storedPillar === undefined ||
      (await store.getVersionBefore(storedPillar.pid, seen + 1)) !== undefined
    )
      continue;
    const detail = `${nameScope(scope)}: the hidden pillar ${writeReference(pillar.name)} has a secret that has not been pulled yet`;
    problems.push({ code: 'drift', line, detail });
  }
}
