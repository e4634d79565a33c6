import { clipText, LIMITS, quantity, type Vitals } from '@colonnade/contracts';
import type { Finding } from './finding.ts';

type FailedMerge = NonNullable<Vitals['failed_merges']>[number];

const DETAIL_CHARS = 1500;
const MINIONS_NAMED = 5;

/** Combines all failed merges into one finding, grouped by cause. */
export function judgeMerges(vitals: readonly Pick<Vitals, 'failed_merges'>[]): Finding[] {
  const failed = vitals.flatMap((one) => one.failed_merges ?? []);
  if (failed.length === 0) return [];
  const mayBeMore = vitals.some((one) => (one.failed_merges?.length ?? 0) >= LIMITS.failedMerges);
  const count = quantity(minionsOf(failed).length, 'minion');
  const causes = Array.from(
    Map.groupBy(failed, ({ pillarenv, cause }) => `(pillarenv ${pillarenv}): ${cause}`),
    ([cause, merges]) => `${nameSome(minionsOf(merges))} ${cause}`,
  );
  const advice = 'These minions got no pillar. Fix the cause, then refresh their pillars.';
  const problem = {
    urgency: 'now',
    title: `Merges fail for ${mayBeMore ? 'at least ' : ''}${count}`,
    detail: `${clipText(causes.sort().join('; '), DETAIL_CHARS)}. ${advice}`,
  } as const;
  return [{ check: 'merges', about: 'minions', problem }];
}

function minionsOf(merges: readonly FailedMerge[]): string[] {
  return [...new Set(merges.map(({ master, minion }) => `${master}/${minion}`))].sort();
}

function nameSome(minions: readonly string[]): string {
  const more = minions.length - MINIONS_NAMED;
  return minions.slice(0, MINIONS_NAMED).join(', ') + (more > 0 ? ` and ${more} more` : '');
}
