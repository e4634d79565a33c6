import type { Check } from '@colonnade/bus/health-checks';
import { watchUnplaced } from '../minions/unplaced.ts';
import type { Seen } from './evidence.ts';
import { type Stopped, watchStopped } from './find-stopped.ts';

/** A stop becomes a problem, under `merges`, only when it has failed a request. */
export const unplacedMinions: Check<Seen> = {
  name: 'unplaced',
  needs: ['store'],
  warnsWhen:
    'the export has [stopped](export.md#stops) a minion, or an older export may have left it without some files',
  async run({ keep }) {
    const { warnings = [] } = await keep(watchUnplaced)();
    const causes = Map.groupBy(await keep(watchStopped)(), describeStop);
    const stops = Array.from(causes, ([cause, minions]) => `${cause}: ${formatMinions(minions)}.`);
    const warning = [...warnings, ...stops.sort()].join(' ');
    return warning === '' ? [] : [{ about: 'minions', permission: 'estate:read', warning }];
  },
};

function describeStop({ reason, isPartial }: Stopped): string {
  return `${reason}. Until then, these minions get ${isPartial ? 'a partial' : 'no'} pillar`;
}

function formatMinions(stopped: readonly Stopped[]): string {
  const keys = stopped.map(({ minion }) => minion);
  return keys.sort().join(', ');
}
