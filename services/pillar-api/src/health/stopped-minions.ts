import type { Check } from '@colonnade/bus/health-checks';
import type { Seen } from './evidence.ts';
import { type Stopped, watchStopped } from './find-stopped.ts';

/** A stop becomes a problem, under `merges`, only when it has failed a request. */
export const stoppedMinions: Check<Seen> = {
  name: 'stopped',
  needs: ['store'],
  warnsWhen:
    "the export doesn't know a file's values for a minion, so it [stops](export.md#stops) its pillar",
  async run({ keep }) {
    const causes = Map.groupBy(await keep(watchStopped)(), describe);
    const sentences = Array.from(
      causes,
      ([cause, some]) =>
        `${cause}: ${some
          .map(({ minion }) => minion)
          .sort()
          .join(', ')}.`,
    );
    if (sentences.length === 0) return [];
    return [{ about: 'minions', permission: 'estate:read', warning: sentences.sort().join(' ') }];
  },
};

function describe({ reason, isPartial }: Stopped): string {
  return `${reason}. Until then, these minions get ${isPartial ? 'a partial' : 'no'} pillar`;
}
