import type { HealthCheck } from '../check.ts';
import type { ExportStoppedMinion } from '../evidence.ts';

/** A stop becomes a problem, under `merges`, only when it has failed a request. */
export const incompletelyExportedMinionsCheck: HealthCheck = {
  name: 'unplaced',
  skipWithout: ['store'],
  warnsWhen:
    'the export has [stopped](export.md#stops) a minion, or an older export may have left it without some files',
  async run({ findUnplacedMinions, findStoppedMinions }) {
    const { warnings = [] } = await findUnplacedMinions();
    const causes = Map.groupBy(await findStoppedMinions(), describeStop);
    const stops = Array.from(causes, ([cause, minions]) => `${cause}: ${formatMinions(minions)}.`);
    const warning = [...warnings, ...stops.sort()].join(' ');
    return warning === '' ? [] : [{ about: 'minions', permission: 'estate:read', warning }];
  },
};

function describeStop({ reason, isPartial }: ExportStoppedMinion): string {
  return `${reason}. Until then, these minions get ${isPartial ? 'a partial' : 'no'} pillar`;
}

function formatMinions(stopped: readonly ExportStoppedMinion[]): string {
  const keys = stopped.map(({ minion }) => minion);
  return keys.sort().join(', ');
}
