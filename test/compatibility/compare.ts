import { isFields, normalize } from './normalize.ts';
import type { Recording } from './record.ts';
import type { Fields, Json } from './scenario/step.ts';

/** The fields that hold a pillar or a part of one, in which nothing may be added or reordered. */
const PILLAR = /^(?:pillar|value|outline|before|after)$|pillar\.json$|\.sls$/u;

/**
 * Lists what disappeared or changed between two recordings, each as `STEP > PATH: WHAT`. Additions count
 * only in pillars and among problems.
 */
export function compare(before: Recording, after: Recording): string[] {
  return [...new Set(compareFields(normalize(before, true), normalize(after, false), []))];
}

type Path = readonly string[];

const isInPillar = (path: Path) => path.slice(1).some((key) => PILLAR.test(key));
const describe = (path: Path, what: string, ...values: Json[]) =>
  `${path.join(' > ')}: ${what} ${values.map((value) => JSON.stringify(value)).join(' to ')}`;

function compareValues(before: Json, after: Json | undefined, path: Path): string[] {
  if (after === undefined) return [describe(path, 'lost', before)];
  if (isFields(before) && isFields(after)) return compareFields(before, after, path);
  if (Array.isArray(before) && Array.isArray(after) && !isInPillar(path))
    return compareLists(before, after, path);
  return JSON.stringify(before) === JSON.stringify(after)
    ? []
    : [describe(path, 'changed from', before, after)];
}

function compareFields(before: Fields, after: Fields, path: Path): string[] {
  const added = isInPillar(path) ? Object.keys(after).filter((key) => !Object.hasOwn(before, key)) : [];
  return [
    ...Object.entries(before).flatMap(([key, value]) => compareValues(value, after[key], [...path, key])),
    ...added.map((key) => describe(path, 'gained', key)),
  ];
}

/** Pairs the items regardless of their order, because many lists are sorted by random IDs. */
function compareLists(before: readonly Json[], after: readonly Json[], path: Path): string[] {
  const unpaired = [...after];
  const take = (index: number) => index >= 0 && unpaired.splice(index, 1).length > 0;
  const changed = before
    .filter((item) => !take(unpaired.findIndex((one) => JSON.stringify(one) === JSON.stringify(item))))
    .filter((item) => !take(unpaired.findIndex((one) => isKept(item, one, path))));
  if (path.at(-1) === 'problems')
    return [
      ...changed.map((one) => describe(path, 'lost', one)),
      ...unpaired.map((one) => describe(path, 'gained', one)),
    ];
  return changed.flatMap((item) => {
    if (!isFields(item) || unpaired.length === 0) return describe(path, 'lost', item);
    const candidates = unpaired.map((one) => compareValues(item, one, path));
    const closest = candidates.reduce((best, one) => (one.length < best.length ? one : best));
    take(candidates.indexOf(closest));
    return closest;
  });
}

/** A line may gain columns at its end, where they don't move the others. */
function isKept(before: Json, after: Json, path: Path): boolean {
  if (typeof before === 'string' && typeof after === 'string') return after.startsWith(`${before}  `);
  return compareValues(before, after, path).length === 0;
}
