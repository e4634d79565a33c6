import { DEFAULT_MAX_DELETIONS, type FilesHead, nameScope, quantity } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import type { Value, ValueObject } from '@colonnade/value';
import { markersIn, recipeOf, writePath, writeReference } from '@colonnade/value/outline';
import { isOtherCertificate } from '../secrets/outlines/made.ts';
import type { Comparison, Difference } from './comparison.ts';
import { placeOf } from './owned-estate.ts';

// Keeps an apply from losing data unless estate.yaml allows it. Changes to that file go through review too.

export function checkDeletions({ differences, problems }: Comparison, head: FilesHead): void {
  const most = head.max_deletions ?? DEFAULT_MAX_DELETIONS;
  const count = differences.reduce((sum, one) => sum + deletionsOf(one), 0);
  if (count <= most) return;
  const detail = `the plan has ${quantity(count, 'deletion')}, but max_deletions is ${most}; if this is intended, raise it in estate.yaml`;
  problems.push({ code: 'deletions', detail });
}

function deletionsOf({ planned, before, after }: Difference): number {
  if (planned.kind !== 'minion') return after === undefined ? 1 : 0;
  return ((before ?? []) as string[]).filter((id) => !(after as string[]).includes(id)).length;
}

/**
 * Guards against losing generated values. Renaming a recipe in git looks harmless, but gives every minion a new
 * password.
 */
export function checkGenerated({ differences, problems, notes }: Comparison, head: FilesHead): void {
  const unused = new Set(head.drop_generated);
  for (const { scope, pillar, line, before = null, after = null } of differences) {
    if (pillar === undefined) continue;
    const recipes = new Map(
      markersIn(after).flatMap(({ tag, path, marker }) =>
        tag === '!generate' ? [[writePath(path), marker]] : [],
      ),
    );
    for (const { tag, path, marker } of markersIn(before)) {
      const next = recipes.get(writePath(path));
      if (tag !== '!generate' || (next !== undefined && keepsValue(marker, next))) continue;
      const named = writeReference(pillar.name, path);
      unused.delete(named);
      if (head.drop_generated?.includes(named)) continue;
      const fate = next === undefined ? 'dropped' : 'regenerated';
      const detail = `${nameScope(scope)}: the generated value ${named} would be ${fate}; if this is intended, list its path under drop_generated in estate.yaml`;
      problems.push({ code: 'generated', line, detail });
    }
  }
  for (const path of unused)
    notes.push(`drop_generated lists ${path}, which this plan keeps. Remove it from estate.yaml.`);
}

/**
 * Keeps an apply from dropping a hidden pillar's secret that the files have never pulled. A successful apply doesn't
 * prove that they have, because it skips hidden pillars that are not in the files.
 */
export async function checkUnseenSecrets(
  store: Pick<EstateStore, 'getVersionBefore'>,
  { estate, differences, problems }: Comparison,
  { seen }: FilesHead,
): Promise<void> {
  const countStored = (form: Value = null) =>
    markersIn(form).filter(({ tag }) => tag === '!secret' || tag === '!sealed').length;
  for (const { scope, pillar, line, hidden, before, after } of differences) {
    if (pillar === undefined || !hidden?.[0] || countStored(after) >= countStored(before)) continue;
    const found = estate.pillars.get(placeOf(scope, pillar.name))?.pillar;
    if (found === undefined || (await store.getVersionBefore(found.pid, seen + 1)) !== undefined) continue;
    const detail = `${nameScope(scope)}: the hidden pillar ${writeReference(pillar.name)} has a secret that has not been pulled yet`;
    problems.push({ code: 'drift', line, detail });
  }
}

function keepsValue(before: ValueObject, after: ValueObject): boolean {
  const [left, right] = [recipeOf(before), recipeOf(after)];
  return left.type === right.type && left.per === right.per && !isOtherCertificate(before, after);
}
