import {
  describeMinionKey,
  type Effects,
  formatQuantity,
  type SchemaViolationRow,
  shortenList,
} from '@colonnade/contracts';
import { MAX_LISTED_MINIONS } from './tally.ts';

const MAX_LISTED_PATHS = 10;
const MAX_LISTED_VIOLATIONS = 5;
const MAX_SAMPLES = 3;

/** Describes one schema violation, with the number of affected minions and a few examples. */
export function describeSchemaViolation({
  path,
  reason,
  scope,
  env,
  count,
  minions,
  new_minion,
}: SchemaViolationRow): string {
  const samples = [
    ...minions.slice(0, MAX_SAMPLES).map(describeMinionKey),
    ...(count > MAX_SAMPLES ? ['…'] : []),
  ].join(', ');
  const affected = [
    ...(count > 0 ? [`${formatQuantity(count, 'minion')} (${samples})`] : []),
    ...(new_minion ? ['new minions'] : []),
  ];
  const envSuffix = env === undefined ? '' : ` in the environment ${env}`;
  return `${path} ${reason}, by the schema in ${scope}, for ${affected.join(' and ')}${envSuffix}`;
}

/**
 * The pillar names that a change writes, if its author may not read the whole estate. Such a caller is told only about
 * these pillars, and not about minions.
 */
export type VisiblePillarNames = readonly string[] | undefined;

const isVisible = (path: string, visibleNames: readonly string[]) =>
  visibleNames.some((name) => path === name || path.startsWith(`${name}:`));
const FULL_ACCESS_HINT = 'For details, ask someone who can read the whole estate';
export const UNREADABLE_MERGES = `for a minion or an environment that your team may not read. ${FULL_ACCESS_HINT}`;

/** Describes the first few schema violations on one line. */
export function describeSchemaViolations(
  violations: readonly SchemaViolationRow[],
  visibleNames: VisiblePillarNames = undefined,
): string {
  if (visibleNames !== undefined) {
    const descriptions = violations.map(({ path, reason }) =>
      isVisible(path, visibleNames) ? `${path} ${reason}` : 'another pillar',
    );
    return `this breaks a schema: ${[...new Set(descriptions)].slice(0, MAX_LISTED_VIOLATIONS).join('; ')}. ${FULL_ACCESS_HINT}`;
  }
  const listed = violations.slice(0, MAX_LISTED_VIOLATIONS).map(describeSchemaViolation);
  return `this breaks a schema: ${shortenList(listed, MAX_LISTED_VIOLATIONS, violations.length).join('; ')}`;
}

/** Names the first ten broken paths, and the first ten minions, in one line. */
export function describeBrokenReferences(
  broken: Effects['broken'],
  visibleNames: VisiblePillarNames = undefined,
): string {
  if (visibleNames !== undefined) {
    // The reason is left out, because it describes the keys and types of the reference's target.
    const paths = broken.map(({ path }) =>
      isVisible(path, visibleNames) ? path : 'one or more in other pillars',
    );
    return `${[...new Set(paths)].slice(0, MAX_LISTED_PATHS).join('; ')}. ${FULL_ACCESS_HINT}`;
  }
  const listedMinions = new Set<string>();
  const descriptions = broken
    .slice(0, MAX_LISTED_PATHS)
    .map(({ path, reason, env, minions, count, new_minion }) => {
      const samples = minions.filter(
        (minion) =>
          listedMinions.has(minion) || (listedMinions.size < MAX_LISTED_MINIONS && listedMinions.add(minion)),
      );
      const affected = [
        ...samples.map(describeMinionKey),
        ...(count > samples.length ? ['more minions'] : []),
        ...(new_minion ? ['new minions'] : []),
      ];
      const envSuffix = env === undefined ? '' : ` in the environment ${env}`;
      return `${path}${envSuffix}${affected.length === 0 ? '' : ` for ${affected.join(', ')}`}: ${reason}`;
    });
  return [...descriptions, ...(broken.length > MAX_LISTED_PATHS ? ['and more'] : [])].join('; ');
}
