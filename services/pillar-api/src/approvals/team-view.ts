// Removes what a team may not see from a proposal and its plan.
import { ColonnadeError } from '@colonnade/contracts';
import type { ProposalVisibility } from '../estate/proposal-visibility.ts';
import { WITHHELD_PROTECTION } from '../estate/protection-visibility.ts';
import { hasEnoughApprovals } from './apply.ts';
import { isApprover } from './people.ts';
import type { ApprovalRequirement, PlannedProposal } from './plan.ts';
import type { Proposal } from './proposal.ts';

const WITHHELD_SKIPPED = 'a check found problems, which only someone who can read the whole estate can see';
/** These checks describe their problems for the plan's viewer. */
const VIEWER_AWARE_CHECKS = ['references', 'schemas', 'lookupLoss'];

/** The result is only for showing, and must never be stored. */
export async function maskProposal(
  team: Pick<ProposalVisibility, 'protections'> | undefined,
  proposal: Proposal,
  isAuthor: boolean,
): Promise<Proposal> {
  if (team === undefined) return proposal;
  const protections = await team.protections.mask(proposal.protections);
  const { trace, acknowledged = [] } = proposal;
  const skipped =
    trace?.skipped.length && !isAuthor ? { trace: { ...trace, skipped: [WITHHELD_SKIPPED] } } : {};
  if (!protections.includes(WITHHELD_PROTECTION)) return { ...proposal, ...skipped };
  const isAcknowledged = proposal.protections.every(
    (protection) =>
      protections.includes(protection) || acknowledged.some((entry) => entry.protection === protection.id),
  );
  const withheld = { protection: WITHHELD_PROTECTION.id, by: '', atMs: 0 };
  return {
    ...proposal,
    ...skipped,
    protections,
    approvals: proposal.approvals.filter(({ person }) =>
      protections.some((protection) => isApprover(protection, person)),
    ),
    acknowledged: isAcknowledged ? [...acknowledged, withheld] : acknowledged,
  };
}

/**
 * The result has too few `needs` to be applied.
 * @param hasViewer whether the plan was made for this team
 */
export async function maskPlan(
  team: ProposalVisibility | undefined,
  planned: PlannedProposal,
  hasViewer: boolean,
): Promise<PlannedProposal> {
  if (team === undefined) return planned;
  const needs: ApprovalRequirement[] = [];
  let isWaiting = false;
  for (const need of planned.needs) {
    if (await team.protections.canSee(need.protection)) needs.push(need);
    else isWaiting ||= !hasEnoughApprovals(need);
  }
  if (isWaiting) needs.push({ protection: WITHHELD_PROTECTION, approvals: 1, approvedBy: [] });
  const fault = planned.outcome?.faults.find(({ error }) => error === planned.problem);
  if (fault === undefined || (hasViewer && VIEWER_AWARE_CHECKS.includes(fault.check)))
    return { ...planned, needs };
  const message = `the proposal no longer passes the check "${fault.check}"; someone who can read the whole estate can see why with "colonnade proposal get"`;
  return { ...planned, needs, problem: new ColonnadeError(fault.error.code, message) };
}
