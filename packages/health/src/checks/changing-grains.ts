import { clipText, MAX_GRAIN_REFRESHES, VOLATILE_GRAIN_MS } from '@colonnade/contracts';
import type { HealthCheck } from '../check.ts';

const MAX_EXAMPLES = 3;
const MAX_NAME_CHARS = 200;

export const changingGrainsCheck: HealthCheck = {
  name: 'changing_grains',
  part: 'masters',
  skipWithout: ['vitals'],
  warnsWhen: "a grain keeps changing a minion's pillar, most recently within the last hour",
  run({ vitals }) {
    const reports = vitals.flatMap(({ changing_grains = [] }) => changing_grains);
    return [...Map.groupBy(reports, ({ grain }) => clipText(grain, MAX_NAME_CHARS))].flatMap(
      ([grain, ofGrain]) => {
        const minions = [...Map.groupBy(ofGrain, ({ minion }) => minion)]
          .filter(([, ofMinion]) => keepsChanging(ofMinion))
          .map(([minion]) => minion)
          .sort();
        if (minions.length === 0) return [];
        const examples =
          minions.slice(0, MAX_EXAMPLES).join(', ') + (minions.length > MAX_EXAMPLES ? ' and others' : '');
        const warning = `The grain ${grain} keeps changing on ${examples}, and the pillar changes with it, so the refreshes that it causes may be skipped. Stop using it in pillars and rules, or check that all of the master's hosts have the same inventory_grains.`;
        return { about: grain, warning };
      },
    );
  },
};

/** Each pillar-api counts only the inventories that it received. */
function keepsChanging(reports: readonly { count: number; age_ms: number }[]): boolean {
  const total = reports.reduce((sum, { count }) => sum + count, 0);
  return total > MAX_GRAIN_REFRESHES && reports.some(({ age_ms }) => age_ms < VOLATILE_GRAIN_MS);
}
