// A member of a team approves only what they can review in full.
import type { TeamGrant } from '@colonnade/contracts';
import type { ProtectionRecord } from '@colonnade/estate-store';
import { type ComparedMinion, streamAffectedMinions } from '../effects/affected-minions.ts';
import { readEstateDiff } from '../effects/estate-diff.ts';
import { readSchemaChange } from '../effects/read-schemas.ts';
import { createEffectsViewer } from '../effects/viewer.ts';
import type { Estate } from '../estate/estate.ts';
import { type ChangeEvaluation, filterChangesByKind } from '../estate/pipeline-types.ts';
import { createProposalVisibility } from '../estate/proposal-visibility.ts';
import { buildTeamAccess } from '../estate/protection-visibility.ts';
import { withRuleMemberships } from '../pipeline/evaluate.ts';
import { canChangeMinionScopes } from '../pipeline/records.ts';
import { createGainFinder, readLiveTasks } from './gained-scopes.ts';
import { buildFutureMembers, createProtectionLookup } from './protected-effects.ts';

/**
 * Returns the IDs of the holding protections under which these team roles can review a change. They must be able to
 * read every changed record, the merges of the protected minions that it reaches, and the tasks that those gain. A
 * minion counts if the change reaches it at all, because whether its pillar changes may depend on unreadable values.
 * @throws ColonnadeError `unavailable`
 */
export async function findReviewableProtections(
  store: Estate['store'],
  teams: readonly TeamGrant[],
  outcome: ChangeEvaluation | undefined,
): Promise<Set<string>> {
  if (outcome === undefined || outcome.held.length === 0) return new Set();
  const visibility = await createProposalVisibility(store, teams);
  if (!visibility.canReadRecords(outcome.records)) return new Set();
  const protections = await visibility.protections.filter(outcome.held);
  const reviewable = new Set(protections.map(({ id }) => id));
  const { mutations, records } = withRuleMemberships(outcome);
  const foreignTasks = (canChangeMinionScopes(records) ? await readLiveTasks(store) : []).filter(
    (task) => !visibility.canRead({ tgtType: 'task', tgtId: task.id, targets: task }),
  );

  await using view = await store.openView();
  const change = await readEstateDiff(view, mutations);
  const viewer = await createEffectsViewer(view, buildTeamAccess(store, teams), change, []);
  const changed = new Set([
    ...[...change.pillars.removed, ...change.pillars.added].map(({ pillarenv }) => pillarenv),
    ...(await readSchemaChange(view, mutations, change)).changed,
  ]);
  const listCovering = createProtectionLookup(protections, change);
  const exclude = (member: ComparedMinion) => {
    for (const id of listCovering(member).flat()) reviewable.delete(id);
  };
  const gainFinders = new Map<ProtectionRecord, ReturnType<typeof createGainFinder>>(
    protections.map((protection) => [protection, createGainFinder(protection, change, foreignTasks)]),
  );

  for (const member of buildFutureMembers(change, changed))
    if (viewer.isReached(member, changed) && !member.minion.collections.every(viewer.canReadCollection))
      exclude(member);
  for (const { before, after } of filterChangesByKind(records, 'minion')) {
    if (before === undefined || after !== undefined) continue;
    const minion = { ...before, collections: [] };
    const departed: ComparedMinion = { minion, stored: before, collections: [before.collections, []] };
    if (!viewer.canSee(departed)) exclude(departed);
  }
  for await (const page of streamAffectedMinions(view, change, changed)) {
    if (reviewable.size === 0) break;
    for (const member of page) {
      if (!viewer.canSee(member) && viewer.isReached(member, changed)) exclude(member);
      for (const [{ id }, findGains] of foreignTasks.length === 0 ? [] : gainFinders)
        if (findGains(member).some((source) => source.startsWith('task '))) reviewable.delete(id);
    }
  }
  return reviewable;
}

export function describeUnreviewable({ id }: Pick<ProtectionRecord, 'id'>, readers: string): string {
  return `the protection ${id} needs an approver who can read the whole estate, because this proposal reaches records or minions that ${readers} may not read`;
}
