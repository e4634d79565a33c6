import { formatQuantity, formatShortList, minionEnv } from '@colonnade/contracts';
import type { HealthCheck } from '../check.ts';
import type { ExportStoppedMinion } from '../evidence.ts';

const MAX_EXAMPLES = 3;

/** A stop becomes a problem, under `merges`, only when it has failed a request. */
export const incompletelyExportedMinionsCheck: HealthCheck = {
  name: 'unplaced',
  skipWithout: ['store'],
  warnsWhen:
    'the export has [stopped](../salt/export.md#stops) a minion, its grains have changed since it was placed, or an export without stops may have left it without some files',
  async run({ findUnplacedMinions, findStoppedMinions }) {
    const { warnings = [] } = await findUnplacedMinions();
    const stopped = await findStoppedMinions();
    const causes = Map.groupBy(stopped, describeStop);
    const stops = Array.from(causes, ([cause, minions]) => `${cause}: ${formatMinions(minions)}.`);
    const warning = [...warnings, ...stops.sort()].join(' ');
    if (warning === '') return [];
    const shortWarning = [...warnings, ...summarizeStops(causes)].join(' ');
    const explains = new Set(stopped.filter(({ isPartial }) => !isPartial).map(toScope));
    return [{ about: 'minions', permission: 'estate:read', warning, shortWarning, explains }];
  },
};

/** Describes the stops that affect the most minions. */
function summarizeStops(causes: ReadonlyMap<string, ExportStoppedMinion[]>): string[] {
  const largest = [...causes].sort(([, a], [, b]) => b.length - a.length).slice(0, MAX_EXAMPLES);
  const sentences = largest
    .map(([cause, minions]) => `${cause}: ${formatMinions(minions, MAX_EXAMPLES)}.`)
    .sort();
  const otherCount = causes.size - largest.length;
  if (otherCount > 0)
    sentences.push(`There ${otherCount === 1 ? 'is' : 'are'} ${formatQuantity(otherCount, 'more stop')}.`);
  if (otherCount > 0 || largest.some(([, minions]) => minions.length > MAX_EXAMPLES))
    sentences.push('Run "colonnade health --json" for the full list.');
  return sentences;
}

function toScope({ minion }: ExportStoppedMinion): string {
  const slash = minion.indexOf('/');
  return minionEnv(minion.slice(slash + 1), minion.slice(0, slash));
}

function describeStop({ reason, isPartial, isMisplaced }: ExportStoppedMinion): string {
  if (isMisplaced) return `${reason}. Until then, these minions keep the old values and secrets`;
  return `${reason}. Until then, these minions get ${isPartial ? 'a partial' : 'no'} pillar`;
}

function formatMinions(stopped: readonly ExportStoppedMinion[], limit = stopped.length): string {
  const keys = stopped.map(({ minion }) => minion);
  return formatShortList(keys.sort(), limit);
}
