// A member of a team approves only what they can review in full.
import type { TeamGrant } from '@colonnade/contracts';
import type { ProtectionRecord, TaskRecord } from '@colonnade/estate-store';
import { createTaskLocator } from '../auth/task-places.ts';
import { type ComparedMinion, streamAffectedMinions } from '../effects/affected-minions.ts';
import { readEstateDiff } from '../effects/estate-diff.ts';
import { readSchemaChange } from '../effects/read-schemas.ts';
import { createEffectsViewer } from '../effects/viewer.ts';
import type { Estate } from '../estate/estate.ts';
import { type ChangeEvaluation, filterChangesByKind } from '../estate/pipeline-types.ts';
import { createProposalVisibility } from '../estate/proposal-visibility.ts';
import { buildTeamAccess } from '../estate/protection-visibility.ts';
import { formatMinionKey } from '../minions/reach.ts';
import { withRuleMemberships } from '../pipeline/evaluate.ts';
import { canChangeMinionScopes } from '../pipeline/records.ts';
import { createGainFinder, readLiveTasks } from './gained-scopes.ts';
import { listApproverNames } from './people.ts';
import { buildFutureMembers, createProtectionLookup } from './protected-effects.ts';

export type TeamReview = {
  /** The IDs of the protections under which the team can review the change. */
  reviewable: ReadonlySet<string>;
  /** By protection: one of the team's own minions whose merge it may not read. */
  sharedMinions?: ReadonlyMap<string, string>;
};

/**
 * Finds the holding protections under which these team roles can review a change. They must be able to
 * read every changed record, the merges of the protected minions that it reaches, and the tasks that those gain. A
 * minion counts if the change reaches it at all, because whether its pillar changes may depend on unreadable values.
 * @throws ColonnadeError `unavailable`
 */
export async function findReviewableProtections(
  store: Estate['store'],
  teams: readonly TeamGrant[],
  outcome: ChangeEvaluation | undefined,
): Promise<TeamReview> {
  if (outcome === undefined || outcome.held.length === 0) return { reviewable: new Set() };
  const visibility = await createProposalVisibility(store, teams);
  if (!visibility.canReadRecords(outcome.records)) return { reviewable: new Set() };
  const protections = await visibility.protections.filter(outcome.held);
  const reviewable = new Set(protections.map(({ id }) => id));
  const { mutations, records } = withRuleMemberships(outcome);
  const locate = createTaskLocator(store);
  const isForeign = async (task: TaskRecord) => !visibility.canRead(await locate(task));
  const foreignTasks = canChangeMinionScopes(records) ? await readLiveTasks(store, isForeign) : [];

  await using view = await store.openView();
  const change = await readEstateDiff(view, mutations);
  const viewer = await createEffectsViewer(view, buildTeamAccess(store, teams), change);
  const changed = new Set([
    ...[...change.pillars.removed, ...change.pillars.added].map(({ pillarenv }) => pillarenv),
    ...(await readSchemaChange(view, mutations, change)).changed,
  ]);
  const listCovering = createProtectionLookup(protections, change);
  const sharedMinions = new Map<string, string>();
  const exclude = (member: ComparedMinion, isShared = viewer.listUnreadable(member).length > 0) => {
    for (const id of listCovering(member).flat()) {
      reviewable.delete(id);
      if (isShared && !sharedMinions.has(id)) sharedMinions.set(id, formatMinionKey(member.minion));
    }
  };
  const gainFinders = new Map<ProtectionRecord, ReturnType<typeof createGainFinder>>(
    protections.map((protection) => [protection, createGainFinder(protection, change, foreignTasks)]),
  );

  for (const member of buildFutureMembers(change, changed))
    if (viewer.isReached(member, changed) && !member.minion.collections.every(viewer.canReadCollection))
      exclude(member, false);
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
  return { reviewable, sharedMinions };
}

export function describeUnreviewable({ id }: Pick<ProtectionRecord, 'id'>, readers: string): string {
  return `the protection ${id} needs an approver who can read the whole estate, because this proposal reaches records or minions that ${readers} may not read`;
}

/** Tells a member what keeps their team from reviewing a proposal, and whom to ask. */
export function describeUnreviewableToTeam(
  protection: ProtectionRecord,
  { sharedMinions }: Pick<TeamReview, 'sharedMinions'>,
): string {
  const minion = sharedMinions?.get(protection.id);
  const example = minion === undefined ? '' : `, such as the shared minion ${minion}`;
  return `${describeUnreviewable(protection, 'your team')}${example}. Its approvers are ${listApproverNames(protection).join(', ')}`;
}
