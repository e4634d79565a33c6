import { isFromFuture } from '@colonnade/contracts';
import { parseMasterHosts } from '@colonnade/estate-store/master-hosts';
import type { HealthCheck } from '../check.ts';

const OVERDUE_MS = 3_600_000;

export const ignoredPillarRefreshesCheck: HealthCheck = {
  name: 'refreshes',
  part: 'masters',
  skipWithout: ['hook-runner'],
  warnsWhen: 'none of the minions that a master was told to refresh has followed within an hour',
  async run({ store, fleet, findLostRefreshes }) {
    if (!fleet?.counts.behind) return undefined;
    const { incarnation, masters, reports, nowMs } = fleet;
    const findings = [];
    for (const [index, master] of masters.entries()) {
      const { rows } = await findLostRefreshes({
        incarnation,
        master,
        beforeMs: nowMs - OVERDUE_MS,
      });
      const generation = rows
        .flatMap((row) => row.changedGeneration ?? [])
        .sort()
        .at(-1);
      if (generation === undefined) continue;
      // If the engine runs and other minions have been served since, these ones are just offline.
      const hasEngine = parseMasterHosts(reports[index]).hosts.some(({ isSilent }) => !isSilent);
      const startedMs = Date.parse(generation);
      if (hasEngine && ((reports[index]?.servedAtMs ?? 0) > startedMs || isFromFuture(startedMs, nowMs)))
        continue;
      const refreshedFilter = { state: 'current', master, changedGeneration: generation } as const;
      if ((await store.findMinionStates(incarnation, refreshedFilter, 1)).length > 0) continue;
      const warning = `No minion of the master ${master} has followed the refresh for generation ${generation}. Check that the master runs the colonnade engine, and that the minions in "colonnade minion list ${master} --state behind" are up.`;
      findings.push({ about: master, warning });
    }
    return findings;
  },
};
