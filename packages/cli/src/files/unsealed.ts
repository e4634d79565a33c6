import path from 'node:path';
import { formatFileScope, SECRET_MASK } from '@colonnade/contracts';
import type { EstateFolder } from '@colonnade/estate-files';
import { isMapping, orderedEntries, type Value } from '@colonnade/value';
import type { BeforeAfterOutlines } from '@colonnade/value/changes';
import {
  formatReference,
  getMarkerTag,
  isMarker,
  type PathStep,
  parseReference,
} from '@colonnade/value/outline';
import { looksRandom } from '../host/secret-guess.ts';
import type { PlanWithFileLocations } from './plan-view.ts';
import {
  describePlainValueReplacingSecret,
  isListedAsNotSecret,
  isSecretMarker,
} from './suspected-secrets.ts';

// Finds plain values that take the place of a secret. Markdown leaves them out, whatever their keys.

type UnsealedValue = { steps: PathStep[]; text: string };

/** Lists the plain scalars that a row puts where a secret was. An effect shows that secret as a mask. */
export function findPlainValuesReplacingSecrets(
  { before, after }: BeforeAfterOutlines,
  { masks = false } = {},
): UnsealedValue[] {
  const visit = (
    previous: Value | undefined,
    current: Value,
    steps: PathStep[],
    inSecret: boolean,
  ): UnsealedValue[] => {
    const wasSecret = inSecret || isSecretMarker(previous) || (masks && previous === SECRET_MASK);
    if (current === null || typeof current === 'boolean' || current === '' || current === SECRET_MASK)
      return [];
    if (typeof current !== 'object') return wasSecret ? [{ steps, text: String(current) }] : [];
    const members = new Map(listMembers(previous));
    return listMembers(current).flatMap(([step, member]) =>
      visit(members.get(step), member, [...steps, step], wasSecret),
    );
  };
  return before === undefined ? [] : visit(before, after ?? null, [], false);
}

function listMembers(value: Value = null): (readonly [PathStep, Value])[] {
  if (Array.isArray(value)) return [...value.entries()];
  return isMapping(value) && !isMarker(value) ? [...orderedEntries(value)] : [];
}

type Files = Pick<EstateFolder, 'records' | 'settings'> & { folder: string };

/**
 * Returns a problem for each plain value that replaces a generated value, or that replaces a secret and looks like
 * another one, unless estate.yaml allows it.
 */
export function listSecretToPlainProblems(
  plan: PlanWithFileLocations,
  files: Files,
): PlanWithFileLocations['problems'] {
  return listUnsealed(plan, files)
    .filter(({ isAllowed }) => !isAllowed)
    .map(({ code, location, field }) => ({
      code,
      ...location,
      detail: describePlainValueReplacingSecret({ path: field }),
    }));
}

/** Returns a note for each other plain value that replaces a secret. */
export function listSecretToPlainNotes(plan: PlanWithFileLocations, files: Files): string[] {
  return listUnsealed(plan, files)
    .filter(({ isAllowed }) => isAllowed)
    .map(
      ({ field, scope }) =>
        `${field} in ${scope} replaces a secret with a plain value. It will be stored unencrypted, and stays in git's history.`,
    );
}

/** Lists are skipped, because removing a secret from a list also moves a plain item into its position. */
function listUnsealed(
  { changes = [], problems }: PlanWithFileLocations,
  { folder, records, settings }: Files,
) {
  // The value may have been sealed since the last pull, and then the advice is to pull.
  if (problems.some(({ code }) => code === 'drift')) return [];
  return changes.flatMap((row) => {
    const unsealedValues = row.kind === 'pillar' ? findPlainValuesReplacingSecrets(row) : [];
    if (unsealedValues.length === 0) return [];
    const { name, keys } = parseReference(row.path);
    // The server refuses to drop a generated value too, and that refusal has its own exit code.
    const code: 'generated' | 'invalid' =
      getMarkerTag(row.before ?? null) === '!generate' ? 'generated' : 'invalid';
    const source = records.find(
      ({ record }) =>
        record.kind === 'pillar' && record.name === name && formatFileScope(record.scope) === row.scope,
    );
    return unsealedValues.flatMap(({ steps, text }) => {
      const field = [...keys, ...steps];
      const fullPath = formatReference(name, field);
      if (/:\d+(?::|$)/u.test(fullPath)) return [];
      const paths = [...field.map((_, length) => formatReference(name, field.slice(0, length))), fullPath];
      // A value that looks like a secret by its key or its form has been refused before the plan was requested.
      const isAllowed =
        (code === 'invalid' && !looksRandom(text)) ||
        paths.some(
          (candidate) =>
            isListedAsNotSecret(candidate, settings) || settings?.drop_generated?.includes(candidate),
        );
      const location = source && {
        file: path.join(folder, source.file),
        line: source.findLine(field.map(String)),
      };
      return [{ code, location, scope: row.scope, field: fullPath, isAllowed }];
    });
  });
}
