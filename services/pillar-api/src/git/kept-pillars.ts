// Files may lack a hidden pillar because nobody has pulled it yet, so an apply deletes one only on evidence.
import { formatQuantity } from '@colonnade/contracts';
import type { EstateStore, PillarDraft, RepositoryRecord } from '@colonnade/estate-store';
import { describeFieldPath } from '@colonnade/value/outline';
import { describePillarenv } from '../estate/describe-pillarenv.ts';

export type AppliedHistoryStore = Pick<EstateStore, 'listVersions' | 'wasApplied'>;

export const MAX_KEPT_LISTED = 100;
const MAX_VERSIONS_SEARCHED = 200;

/**
 * Whether a commit that the repository applied contained this very hidden pillar, and not only one with its name. If
 * the last apply recorded no list, the history must show that an apply wrote the pillar, and that nobody has moved or
 * restored it since.
 */
export async function wasInAppliedCommit(
  store: AppliedHistoryStore,
  repository: RepositoryRecord | undefined,
  { pid }: Pick<PillarDraft, 'pid'>,
): Promise<boolean> {
  if (repository?.appliedCommit === undefined) return false;
  if (repository.hiddenPids !== undefined) return repository.hiddenPids.includes(pid);
  const page = { after: undefined, limit: MAX_VERSIONS_SEARCHED, newestFirst: true };
  for (const { op, tick } of await store.listVersions(pid, page)) {
    if (tick < repository.ownsSince) return false;
    if (await store.wasApplied(tick)) return true;
    if (op !== 'update') return false;
  }
  return false;
}

/** Returns the note that names the kept pillars, or nothing if there are none. */
export function describeKeptPillars(
  pillars: readonly Pick<PillarDraft, 'name' | 'pillarenv'>[],
  omittedCount: number,
): string[] {
  if (pillars.length === 0) return [];
  const names = pillars.map(
    ({ name, pillarenv }) => `${describeFieldPath([], name)} in ${describePillarenv(pillarenv)}`,
  );
  const count = formatQuantity(pillars.length + omittedCount, 'hidden pillar');
  const more = omittedCount === 0 ? '' : `, and ${omittedCount} more`;
  return [
    `The files omit ${count}, which the apply keeps and minions can still get: ${names.join(', ')}${more}. To make the files match, run "colonnade pull" or "colonnade pillar delete".`,
  ];
}
