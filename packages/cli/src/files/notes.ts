import { formatFileScope, type Plan } from '@colonnade/contracts';
import type { EstateFolder } from '@colonnade/estate-files';
import type { Value } from '@colonnade/value';
import { formatReference } from '@colonnade/value/outline';

/**
 * Leaves out the notes about values such as `0644` that are already stored. If the plan may not list every change, it
 * keeps them all.
 */
export function filterRelevantNotes(
  { notes, scopes }: Pick<EstateFolder, 'notes' | 'scopes'>,
  { changes, changes_more, problems }: Pick<Plan, 'changes' | 'changes_more' | 'problems'>,
): EstateFolder['notes'] {
  if (changes_more > 0 || problems.length > 0) return notes;
  const byScope = Map.groupBy(changes, ({ scope }) => scope);
  const byFile = new Map(
    [...scopes.values()].flatMap(({ scope, files }) =>
      files.map(({ file }) => [file, byScope.get(formatFileScope(scope)) ?? []] as const),
    ),
  );
  return notes.filter(({ file, respelling }) => {
    const rows = byFile.get(file);
    if (respelling === undefined || rows === undefined) return true;
    const name = String(respelling.path?.[1]);
    return rows.some(({ op, kind, path, after }) => {
      if (kind === 'pillar' && !path.startsWith(formatReference(name))) return false;
      // A row that is too large has no values.
      return after === undefined ? op !== 'delete' : contains(after, respelling.value);
    });
  });
}

function contains(value: Value, scalar: Value): boolean {
  if (typeof value !== 'object' || value === null) return value === scalar;
  return Object.values(value).some((child) => contains(child, scalar));
}
