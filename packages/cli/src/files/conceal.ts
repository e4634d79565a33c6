import { findLikelySecrets, matchesGlob, SECRET_MASK } from '@colonnade/contracts';
import type { EstateFolder } from '@colonnade/estate-files';
import { isMapping, orderedEntries, stringifyOrdered, type Value } from '@colonnade/value';
import { getMarkerTag, isMarker, type PathStep } from '@colonnade/value/outline';
import type { PlanWithFileLocations, SuspectedSecretRowPredicate } from './plan-view.ts';
import { findSuspectedSecrets } from './suspected-secrets.ts';

/** Shorter texts turn up inside other values by chance. */
const MIN_TRACED_LENGTH = 4;

/**
 * Creates a test for the rows of a plan that would show a plain value that looks like a secret. That includes old
 * values, values that replace a secret, and copies that references make under other names.
 */
export function createSuspectedSecretRowPredicate(
  { changes = [], effects }: PlanWithFileLocations,
  { records, settings }: Pick<EstateFolder, 'records' | 'settings'>,
): SuspectedSecretRowPredicate {
  const isListed = (path: string) =>
    settings?.not_secret?.some((glob) => glob === path || matchesGlob(glob, path));
  const findRowSuspects = ({ path, before, after }: Parameters<SuspectedSecretRowPredicate>[0]) => {
    const segments = path.split(':');
    const keys = segments.filter((segment, i) => i === 0 || !/^\d+$/u.test(segment));
    return [
      ...[before, after].flatMap((side) => findLikelySecrets(keys, side ?? null)),
      ...findPlainValuesReplacingSecrets(before, after ?? null),
    ]
      .filter(({ text }) => text !== SECRET_MASK)
      .filter(({ steps }) => {
        const fullPath = [...segments, ...steps];
        return !fullPath.some((_, i) => isListed(fullPath.slice(0, i + 1).join(':')));
      });
  };
  const rows = [...changes.filter(({ kind }) => kind === 'pillar'), ...(effects?.changes ?? [])];
  const suspects = [
    ...records.flatMap(({ record }) => findSuspectedSecrets(record, settings)),
    ...rows.flatMap(findRowSuspects),
  ];
  const tracedTexts = [...new Set(suspects.map(({ text }) => text))]
    .filter((text) => text.length >= MIN_TRACED_LENGTH)
    .map((text) => stringifyOrdered(text).slice(1, -1));
  const hasCopy = (side: Value | undefined) => {
    const serialized = stringifyOrdered(side ?? null);
    return tracedTexts.some((text) => serialized.includes(text));
  };
  return (row) => findRowSuspects(row).length > 0 || hasCopy(row.before) || hasCopy(row.after);
}

/** Lists the plain scalars that a row puts where a secret was, whatever their keys. An effect shows it as a mask. */
function findPlainValuesReplacingSecrets(
  before: Value | undefined,
  after: Value,
  steps: PathStep[] = [],
  isInSecret = false,
): { steps: PathStep[]; text: string }[] {
  const tag = getMarkerTag(before);
  const wasSecret =
    isInSecret || before === SECRET_MASK || tag === '!secret' || tag === '!sealed' || tag === '!generate';
  if (after === null || typeof after === 'boolean' || after === '') return [];
  if (typeof after !== 'object') return wasSecret ? [{ steps, text: String(after) }] : [];
  const members = new Map(listMembers(before));
  return listMembers(after).flatMap(([step, member]) =>
    findPlainValuesReplacingSecrets(members.get(step), member, [...steps, step], wasSecret),
  );
}

function listMembers(value: Value = null): (readonly [PathStep, Value])[] {
  if (Array.isArray(value)) return [...value.entries()];
  return isMapping(value) && !isMarker(value) ? [...orderedEntries(value)] : [];
}
