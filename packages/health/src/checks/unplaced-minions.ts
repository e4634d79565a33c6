import type { RunnableHealthCheck } from '@colonnade/bus/health-checks';
import { createUnplacedCheck } from '../minions/unplaced.ts';
import type { HealthEvidence } from './evidence.ts';
import { createExportStoppedMinionFinder, type ExportStoppedMinion } from './stopped-minions.ts';

/** A stop becomes a problem, under `merges`, only when it has failed a request. */
export const incompletelyExportedMinionsCheck: RunnableHealthCheck<HealthEvidence> = {
  name: 'unplaced',
  needs: ['store'],
  warnsWhen:
    'the export has [stopped](export.md#stops) a minion, or an older export may have left it without some files',
  async run({ getOrCreate }) {
    const { warnings = [] } = await getOrCreate(createUnplacedCheck)();
    const causes = Map.groupBy(await getOrCreate(createExportStoppedMinionFinder)(), describeStop);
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
