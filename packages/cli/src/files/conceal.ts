import { MERGE_OPTIONS_PILLAR, SECRET_MASK } from '@colonnade/contracts';
import type { EstateFolder } from '@colonnade/estate-files';
import { stringifyOrdered, type Value } from '@colonnade/value';
import { findSuspectedScalars } from '../host/likely-secrets.ts';
import type { PlanWithFileLocations, SuspectedSecretRowPredicate } from './plan-view.ts';
import { findSuspectedSecrets, isListedAsNotSecret } from './suspected-secrets.ts';
import { findPlainValuesReplacingSecrets } from './unsealed.ts';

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
  const findRowSuspects = ({ path, before, after }: Parameters<SuspectedSecretRowPredicate>[0]) => {
    const segments = path.split(':');
    if (segments[0] === MERGE_OPTIONS_PILLAR) return [];
    const keys = segments.filter((segment, i) => i === 0 || !/^\d+$/u.test(segment));
    return [
      ...[before, after].flatMap((side) => findSuspectedScalars(keys, side ?? null)),
      ...findPlainValuesReplacingSecrets({ before, after }, { masks: true }),
    ]
      .filter(({ text }) => text !== SECRET_MASK)
      .filter(({ steps }) => {
        const fullPath = [...segments, ...steps];
        return !fullPath.some((_, i) => isListedAsNotSecret(fullPath.slice(0, i + 1).join(':'), settings));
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
