import { MERGE_OPTIONS, SECRET_MASK } from '@colonnade/contracts';
import type { EstateFolder } from '@colonnade/estate-files';
import { orderedText, type Value } from '@colonnade/value';
import { suspectedScalars } from '../host/likely-secrets.ts';
import type { Conceals, PlacedPlan } from './plan-view.ts';
import { findSuspects, isListed } from './suspects.ts';
import { findUnsealed } from './unsealed.ts';

/** Shorter texts turn up inside other values by chance. */
const MIN_TRACED_LENGTH = 4;

/**
 * Creates a test for the rows of a plan that would show a plain value that looks like a secret. That includes old
 * values, values that replace a secret, and copies that references make under other names.
 */
export function concealSuspects(
  { changes = [], effects }: PlacedPlan,
  { records, settings }: Pick<EstateFolder, 'records' | 'settings'>,
): Conceals {
  const findRowSuspects = ({ path, before, after }: Parameters<Conceals>[0]) => {
    const segments = path.split(':');
    if (segments[0] === MERGE_OPTIONS) return [];
    const keys = segments.filter((segment, i) => i === 0 || !/^\d+$/u.test(segment));
    return [
      ...[before, after].flatMap((side) => suspectedScalars(keys, side ?? null)),
      ...findUnsealed({ before, after }, { masks: true }),
    ]
      .filter(({ text }) => text !== SECRET_MASK)
      .filter(({ steps }) => {
        const fullPath = [...segments, ...steps];
        return !fullPath.some((_, i) => isListed(fullPath.slice(0, i + 1).join(':'), settings));
      });
  };
  const rows = [...changes.filter(({ kind }) => kind === 'pillar'), ...(effects?.changes ?? [])];
  const suspects = [
    ...records.flatMap(({ record }) => findSuspects(record, settings)),
    ...rows.flatMap(findRowSuspects),
  ];
  const tracedTexts = [...new Set(suspects.map(({ text }) => text))]
    .filter((text) => text.length >= MIN_TRACED_LENGTH)
    .map((text) => orderedText(text).slice(1, -1));
  const hasCopy = (side: Value | undefined) => {
    const serialized = orderedText(side ?? null);
    return tracedTexts.some((text) => serialized.includes(text));
  };
  return (row) => findRowSuspects(row).length > 0 || hasCopy(row.before) || hasCopy(row.after);
}
