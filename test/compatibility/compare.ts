import { isJsonObject, normalizeRecording, PRINTED_WARNINGS } from './normalize.ts';
import type { Recording } from './record.ts';
import type { Json, JsonObject } from './scenario/step.ts';

/** The fields that hold a pillar or a part of one, in which nothing may be added, and lists keep their order. */
const PILLAR_FIELD = /^(?:pillar|value|outline|before|after)$|pillar\.json$|\.sls$/u;
/** The steps whose rows may be ordered by timing or by random IDs. */
const UNORDERED_STEP =
  /^(?:health|status|audit|events list|token list|changes|plan|proposal get|GET \/keys)\b/u;

/**
 * Lists what disappeared or changed between two recordings, each as `STEP > PATH: WHAT`. Additions count
 * only in pillars, piped rows, problems and the warnings of a healthy installation.
 */
export function compareRecordings(before: Recording, after: Recording): string[] {
  return [...new Set(compareFields(normalizeRecording(before, true), normalizeRecording(after, false), []))];
}

type Path = readonly string[];

const toList = (value: Json | undefined) => (Array.isArray(value) ? value : []);
const hasProblems = (report: Json | undefined) => isJsonObject(report) && toList(report.problems).length > 0;
const isInPillar = (path: Path) => path.slice(1).some((key) => PILLAR_FIELD.test(key));
const describeDifference = (path: Path, verb: string, ...values: Json[]) =>
  `${path.join(' > ')}: ${verb} ${values.map((value) => JSON.stringify(value)).join(' to ')}`;

function compareValues(before: Json, after: Json | undefined, path: Path): string[] {
  if (after === undefined) return [describeDifference(path, 'lost', before)];
  if (isJsonObject(before) && isJsonObject(after)) return compareFields(before, after, path);
  if (Array.isArray(before) && Array.isArray(after) && !isInPillar(path))
    return [...compareLists(before, after, path), ...findMoved(getOrderedRows(before, path), after, path)];
  return JSON.stringify(before) === JSON.stringify(after)
    ? []
    : [describeDifference(path, 'changed from', before, after)];
}

function compareFields(before: JsonObject, after: JsonObject, path: Path): string[] {
  const added = isInPillar(path) ? Object.keys(after).filter((key) => !Object.hasOwn(before, key)) : [];
  const ordered = path[1] === 'pillar' ? Object.keys(before) : [];
  return [
    ...findMoved(ordered, Object.keys(after), path),
    ...Object.entries(before).flatMap(([key, value]) =>
      key === PRINTED_WARNINGS
        ? listNewPrintedWarnings(before, after, [...path, key])
        : compareValues(value, after[key], [...path, key]),
    ),
    ...added.map((key) => describeDifference(path, 'gained', key)),
    ...listNewWarnings(before, after, [...path, 'warnings']),
  ];
}

function listNewWarnings(before: JsonObject, after: JsonObject, path: Path): string[] {
  if (hasProblems(before)) return [];
  const isKnown = (warning: Json) =>
    toList(before.warnings).some((known) => compareValues(known, warning, path).length === 0);
  return toList(after.warnings)
    .filter((warning) => !isKnown(warning))
    .map((warning) => describeDifference(path, 'gained', warning));
}

/** Standard error may be reworded, so it counts as changed only if it has more warnings. */
function listNewPrintedWarnings(before: JsonObject, after: JsonObject, path: Path): string[] {
  const known = toList(before[PRINTED_WARNINGS]);
  const printed = toList(after[PRINTED_WARNINGS]);
  if (hasProblems(before.stdout) || printed.length <= known.length) return [];
  return printed
    .filter((warning) => !known.includes(warning))
    .map((warning) => describeDifference(path, 'gained', warning));
}

/** Pairs the items regardless of their order, because many lists are sorted by random IDs. */
function compareLists(before: readonly Json[], after: readonly Json[], path: Path): string[] {
  const unpaired = [...after];
  const take = (index: number) => index >= 0 && unpaired.splice(index, 1).length > 0;
  const changed = before
    .filter(
      (item) => !take(unpaired.findIndex((candidate) => JSON.stringify(candidate) === JSON.stringify(item))),
    )
    .filter((item) => !take(unpaired.findIndex((candidate) => isPreserved(item, candidate, path))));
  const isPipedText = path.at(-1) === 'stdout' && after.every((row) => typeof row === 'string');
  if (isPipedText || path.at(-1) === 'problems')
    return [
      ...changed.map((item) => describeDifference(path, 'lost', item)),
      ...unpaired.map((item) => describeDifference(path, 'gained', item)),
    ];
  return changed.flatMap((item) => {
    if (!isJsonObject(item) || unpaired.length === 0) return describeDifference(path, 'lost', item);
    const candidates = unpaired.map((candidate) => compareValues(item, candidate, path));
    const closest = candidates.reduce((best, candidate) =>
      candidate.length < best.length ? candidate : best,
    );
    take(candidates.indexOf(closest));
    return closest;
  });
}

/** The rows whose order a script can rely on: piped lines, and listed items that have no random ID. */
function getOrderedRows(rows: readonly Json[], [step = '', ...fieldPath]: Path): readonly Json[] {
  if (UNORDERED_STEP.test(step)) return [];
  if (fieldPath.join() === 'stdout') return rows;
  if (!/^(?:stdout|body),(?:items|scopes)$/u.test(fieldPath.join())) return [];
  return rows.filter((row) => !/<(?:uu)?id>/u.test(JSON.stringify(row)));
}

/** Reports the first item that is still there, but no longer follows the ones that it used to. */
function findMoved(before: readonly Json[], after: readonly Json[], path: Path): string[] {
  let last = 0;
  for (const item of before) {
    const matches = after.map((candidate) => candidate === item || isPreserved(item, candidate, path));
    if (!matches.includes(true)) continue;
    last = matches.indexOf(true, last);
    if (last < 0) return [describeDifference(path, 'moved', item)];
  }
  return [];
}

/** A line may gain columns at its end, where they don't move the others. */
function isPreserved(before: Json, after: Json, path: Path): boolean {
  if (typeof before === 'string' && typeof after === 'string') return after.startsWith(`${before}  `);
  return compareValues(before, after, path).length === 0;
}
