import { buildAppliedReviewSections, buildReviewSections } from '@colonnade/api-client/review-sections';
import type { ProposalPlan, ProposalView } from '@colonnade/contracts';
import { pluralize } from '@colonnade/contracts/plural';
import { escapeInvisible } from '@colonnade/value/json';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { callApi } from '../../api/client.ts';
import { type LoadState, useLoad } from '../../api/load.ts';
import { useCollectionTreeForPermissions } from '../../api/permissions.ts';
import { Time } from '../../components/controls.tsx';
import { Await } from '../../components/states.tsx';
import { formatCount, formatDateTime } from '../../lib/format.ts';
import { linkTo } from '../../lib/router.ts';
import { ProposalDecisionButtons } from './decisions.tsx';
import { describeProposalState } from './descriptions.ts';
import { ProposalPillars } from './pillars.tsx';
import { hasNoEffects, hasUnlistedEffects, PlanReviewSections } from './plan.tsx';

const END_STATE_LABELS = { open: '', applied: 'Applied', closed: 'Closed', overridden: 'Acknowledged' };
const CLOSE_REASON_LABELS: Readonly<Record<string, string>> = {
  withdrawn: 'Withdrawn',
  rejected: 'Rejected',
  used: 'Used in an apply',
};

/** Shows what a proposal would do now, who has approved that plan, and the actions available to the user. */
export function ProposalScreen({ id }: { id: string }) {
  const loaded = useLoad((signal) => callApi('GET /proposals/:id', { params: { id }, signal }), [id]);
  const proposal = loaded.data;
  const isOpen = proposal?.state === 'open';
  const plan = useLoad(
    (signal) => (isOpen ? callApi('GET /proposals/:id/effects', { params: { id }, signal }) : undefined),
    [id, isOpen],
    // Approve takes one click, so the plan must not change just before it.
    { mustOffer: (shown, fresh) => fresh.may.approve && fresh.digest !== shown.digest },
  );
  const isUndecided = isOpen ? Boolean(plan.data ?? plan.error) : proposal?.waiting;
  return (
    <div class="page flowing proposal">
      <div class="title">
        <h1>
          <small>
            <a href={linkTo(['proposals'])}>Proposals</a> /{' '}
          </small>
          {proposal ? escapeInvisible(proposal.reason) : id}
        </h1>
        {proposal && <Facts proposal={proposal} />}
        {proposal && isUndecided && (
          <ProposalDecisionButtons proposal={proposal} plan={plan.data} isStale={plan.isStale} />
        )}
      </div>
      <Await loaded={loaded} subject="this proposal">
        {(loadedProposal) =>
          loadedProposal.state === 'open' ? (
            <OpenProposal proposal={loadedProposal} loaded={plan} />
          ) : (
            <PastProposal proposal={loadedProposal} />
          )
        }
      </Await>
    </div>
  );
}

function Facts({ proposal }: { proposal: ProposalView }) {
  const { state, author, created_at, expires_at, protections, repository, commit } = proposal;
  return (
    <p class="facts">
      <b class={proposal.waiting ? `state ${state}` : 'state'}>{describeProposalState(proposal)}</b>
      <span>
        by {escapeInvisible(author)}, <Time at={created_at} />
      </span>
      {protections.length > 0 && (
        <span>
          {pluralize(protections.length, 'protection')} {protections.join(', ')}
        </span>
      )}
      {repository && (
        <span>
          repository {repository}, commit <span class="mono">{commit?.slice(0, 12)}</span>
        </span>
      )}
      {state === 'open' && <span>expires {formatDateTime(expires_at)}</span>}
    </p>
  );
}

function OpenProposal({ proposal, loaded }: { proposal: ProposalView; loaded: LoadState<ProposalPlan> }) {
  const { id, changes, changes_more } = proposal;
  // A stale plan lists no changes, so fall back to the proposal's own list.
  const buildSections = (plan: ProposalPlan) =>
    buildReviewSections(
      plan.changes.length > 0 ? plan : { ...plan, changes, changes_more },
      'It cannot be applied',
    );
  useCollectionTreeForPermissions();
  return (
    <div class="review" aria-busy={loaded.isStale}>
      <Await loaded={loaded} subject="the plan">
        {(plan) => (
          <>
            <div class="sheets">
              <Warnings proposal={proposal} plan={plan} />
              <PlanReviewSections sections={buildSections(plan)} proposal={id} />
              {hasNoEffects(plan) && !hasUnlistedEffects(plan) && (
                <p class="faint">No minion's pillar would change.</p>
              )}
              {!plan.effects && plan.problems.length === 0 && (
                <p class="faint">You need a role for the whole estate to see the effects on minions.</p>
              )}
              <ProposalPillars proposal={proposal} />
            </div>
            <Approvals proposal={proposal} plan={plan} />
          </>
        )}
      </Await>
    </div>
  );
}

function PastProposal({ proposal }: { proposal: ProposalView }) {
  const { id, state, ended, written, approvals } = proposal;
  const { changes, changes_more } = proposal.kept ?? proposal;
  const sections = written
    ? buildAppliedReviewSections(written)
    : buildReviewSections({ changes, changes_more });
  return (
    <div class="review">
      <div class="sheets">
        {ended && (
          <p>
            {CLOSE_REASON_LABELS[ended.how ?? ''] ?? END_STATE_LABELS[state]} by {escapeInvisible(ended.by)},{' '}
            <Time at={ended.at} />
            {ended.reason ? `: ${escapeInvisible(ended.reason)}` : '.'}
          </p>
        )}
        {!ended && state === 'closed' && <p>Closed because one of its pillars was sealed or purged.</p>}
        {proposal.waiting && (
          <p class="alarm">
            This was saved as an emergency change, without approvals. An approver must acknowledge it.
          </p>
        )}
        <PlanReviewSections sections={sections} proposal={id} />
        <ProposalPillars proposal={proposal} />
      </div>
      {approvals.length > 0 && <Approvals proposal={proposal} />}
    </div>
  );
}

/** Warnings shown at the top of the page. They take the focus if the plan changes while it is being viewed. */
function Warnings({ proposal, plan }: { proposal: ProposalView; plan: ProposalPlan }) {
  const initialDigest = useRef(plan.digest);
  const box = useRef<HTMLDivElement>(null);
  const hasPlanChanged = plan.digest !== initialDigest.current;
  const outdated = proposal.approvals.filter(({ digest }) => digest !== plan.digest);
  useLayoutEffect(() => {
    if (hasPlanChanged) box.current?.focus();
  }, [plan.digest]);
  if (!hasPlanChanged && outdated.length === 0) return null;
  return (
    <div ref={box} class="alarm" role="alert" tabIndex={-1}>
      {hasPlanChanged && (
        <p>
          <b>The plan has changed</b> since you opened it. This is the current plan.
        </p>
      )}
      {outdated.length > 0 && (
        <p>
          <b>The plan has changed</b> since {escapeInvisible(outdated.map(({ by }) => by).join(', '))}{' '}
          approved it. An approval counts only for the plan that was approved.
        </p>
      )}
    </div>
  );
}

function describeApprovers(plan: ProposalPlan, protection: string, approvers: readonly string[]): string {
  const names = [
    ...approvers.map((name) =>
      plan.authors?.includes(name) ? `${name} (an author, so cannot approve)` : name,
    ),
    ...(plan.approver_groups?.[protection] ?? []).map((group) => `the group ${group}`),
  ];
  return names.length === 0 ? 'Your team can’t see its approvers.' : `Approvers: ${names.join(', ')}`;
}

function Approvals({ proposal, plan }: { proposal: ProposalView; plan?: ProposalPlan }) {
  if (proposal.for_git) return null;
  if (plan?.needs.length === 0 && plan.problems.length > 0 && proposal.approvals.length === 0) return null;
  return (
    <section class="sheet" aria-label="Approvals">
      <h2>Approvals</h2>
      <ul>
        {plan?.needs.map(({ protection, approvals, approvers, approved_by }) => (
          <li key={protection}>
            <p>
              The protection <b>{protection}</b> needs {formatCount(approvals, 'approval')}, and has{' '}
              {approved_by.length}.
            </p>
            <p class="faint">{escapeInvisible(describeApprovers(plan, protection, approvers))}</p>
          </li>
        ))}
        {plan?.approval_refusal && <li>You can’t approve it: {escapeInvisible(plan.approval_refusal)}.</li>}
        {plan?.needs.length === 0 && plan.problems.length === 0 && <li>No protection applies to it now.</li>}
        {proposal.approvals.map(({ by, at, digest, reason }) => (
          <li key={by}>
            <p>
              <b>{escapeInvisible(by)}</b> approved {plan && digest !== plan.digest && 'an earlier plan '}(
              <Time at={at} />){reason && `: ${escapeInvisible(reason)}`}
            </p>
          </li>
        ))}
      </ul>
    </section>
  );
}
