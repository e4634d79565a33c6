import { clipText, formatQuantity, type Vitals } from '@colonnade/contracts';
import type { HealthCheck } from '../check.ts';
import type { HealthFinding } from '../findings.ts';

export const legacyMergeFailuresCheck: HealthCheck = {
  name: 'merges',
  part: 'masters',
  run: ({ vitals }) => checkLegacyMergeFailures(vitals),
};

const MAX_DETAIL_CHARS = 1500;

/** Reports the merges that failed on 0.4.0 mergers, which list them in their vitals instead of sending outcomes. */
export function checkLegacyMergeFailures(vitals: readonly Pick<Vitals, 'failed_merges'>[]): HealthFinding[] {
  const failures = vitals.flatMap((report) => report.failed_merges ?? []);
  if (failures.length === 0) return [];
  const byMinion = Map.groupBy(failures, ({ master, minion }) => `${master}/${minion}`);
  const causes = Array.from(
    byMinion,
    ([name, [failure]]) => `${name} (pillarenv ${failure?.pillarenv}): ${failure?.cause}`,
  );
  const title = `Merges fail for ${formatQuantity(byMinion.size, 'minion')}`;
  const detail = `${clipText(causes.sort().join('; '), MAX_DETAIL_CHARS)}. These minions got no pillar. Fix the cause, then refresh their pillars.`;
  return [{ check: 'merges', about: 'minions', problem: { urgency: 'now', title, detail } }];
}
