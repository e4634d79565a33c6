import { ColonnadeError, LIMITS, type SignInSettings } from '@colonnade/contracts';
import type { ProtectionRecord } from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';
import type { ProtectionWithoutEmergencyAdditions } from './emergencies.ts';
import {
  getNameIfCredentialAccepted,
  getPersonName,
  hasApproverGroup,
  isApprover,
  isSamePerson,
  listApproverNames,
  listTokenCreators,
  type Person,
  type PersonWithGroups,
} from './people.ts';
import { canApprove } from './plan.ts';
import { listAuthors, listUnacknowledgedProtections, type Proposal } from './proposal.ts';
import { describeUnreviewableToTeam, type TeamReview } from './team-review.ts';

// Permission checks for proposals. Each `find…Refusal` returns an error, or undefined if the action is allowed.

export type Reviewer = Pick<TeamReview, 'sharedMinions'> & {
  principal: Principal;
  person: PersonWithGroups;
  signInSettings: SignInSettings | undefined;
  /** For a caller who reads through a team: the IDs of the protections under which they can review the proposal. */
  reviewable?: ReadonlySet<string> | undefined;
};
type OptionalRefusal = ColonnadeError | undefined;

export function canReadEstate({ access }: Principal): boolean {
  return access.estateWide.has('estate:read');
}

export function isAuthor({ sub }: Principal, { author }: Proposal): boolean {
  return getPersonName(author) === sub;
}

/** Allows only an approver of at least one of the protections, and never one of the proposal's authors. */
export function findApprovalRefusal(
  reviewer: Reviewer,
  proposal: Proposal,
  protections: readonly ProtectionWithoutEmergencyAdditions[],
): OptionalRefusal {
  const { author } = proposal;
  const authors = listAuthors(proposal);
  const { person } = reviewer;
  if (protections.length === 0)
    return new ColonnadeError('conflict', 'no protection holds this proposal, so it needs no approval');
  const refusal = findReviewerRefusal(reviewer);
  const eligible = protections.filter((protection) => canApprove(protection, authors, person));
  if (refusal !== undefined || eligible.some((protection) => canReviewUnder(reviewer, protection)))
    return refusal;
  if (eligible[0] !== undefined)
    return createForbiddenError(describeUnreviewableToTeam(eligible[0], reviewer));
  const selfApprovedProtection = protections.find((protection) => isSamePerson(protection, author, person));
  if (selfApprovedProtection !== undefined)
    return createForbiddenError(
      `you are its author, and a second person must do this.${explainAuthors(selfApprovedProtection, author, person)}`,
    );
  if (protections.some((protection) => authors.some((other) => isSamePerson(protection, other, person))))
    return createForbiddenError(
      'you supplied one of its secrets, so you count as an author, and someone else must review it',
    );
  const unreviewedProtection = protections.find(({ awaits }) => awaits !== undefined);
  if (unreviewedProtection !== undefined)
    return createForbiddenError(
      `the emergency change ${unreviewedProtection.awaits} edited the protection ${unreviewedProtection.id}. Until it is acknowledged, only the approvers and tokens from before it count, and you are not among them`,
    );
  const approvers = [...new Set(protections.flatMap(listApproverNames))].join(', ');
  const olderProtection = protections.find(
    (protection) =>
      getNameIfCredentialAccepted(protection, person) === undefined || hasApproverGroup(protection, person),
  );
  const hint =
    olderProtection === undefined
      ? ''
      : ` Your token is newer than the protection ${olderProtection.id}, and counts only if the protection lists it with --token.`;
  return createForbiddenError(`you are not among its approvers${approvers && `: ${approvers}`}.${hint}`);
}

function canReviewUnder({ reviewable }: Reviewer, { id }: ProtectionRecord): boolean {
  return reviewable?.has(id) ?? true;
}

function findReviewerRefusal({ principal, signInSettings, reviewable }: Reviewer): OptionalRefusal {
  if (signInSettings?.people !== undefined && principal.identity?.kind !== 'person')
    return createForbiddenError('only a person who has signed in can do this: run "colonnade login"');
  return canReadEstate(principal) || reviewable !== undefined
    ? undefined
    : createForbiddenError('an approver must be able to read the whole estate');
}

/** Explains why two different names count as one person, if a token's creator is the reason. */
function explainAuthors(protection: ProtectionRecord, author: Person, person: Person): string {
  if (getPersonName(author) === getPersonName(person)) return '';
  const explain = (possessive: string, holder: Person) => {
    const creators = listTokenCreators(protection, holder).join(' and ');
    return creators && ` ${possessive} token is newer than the protection, so it counts as ${creators} too.`;
  };
  return explain('Your', person) + explain("The author's", author);
}

export function findApplyRefusal(
  { principal, person }: Reviewer,
  proposal: Proposal,
  protections: readonly ProtectionRecord[],
): OptionalRefusal {
  if (isAuthor(principal, proposal) || protections.some((protection) => isApprover(protection, person)))
    return undefined;
  return createForbiddenError('only its author or an approver can do this');
}

export function findCloseRefusal(
  reviewer: Reviewer,
  proposal: Proposal,
  protections: readonly ProtectionRecord[],
): OptionalRefusal {
  return isAdmin(reviewer) ? undefined : findApplyRefusal(reviewer, proposal, protections);
}

/**
 * Returns the protections under which the reviewer can acknowledge an emergency change. Each protection counts as it
 * was before the change, which may have edited it. Its approvers may have left, though, so after seven days a current
 * approver qualifies too, or another admin if the protection is gone. If no protection held the change, any admin can
 * acknowledge it.
 */
export function findAcknowledgeableProtections(
  reviewer: Reviewer,
  proposal: Proposal,
  currentProtections: readonly ProtectionRecord[],
): string[] | ColonnadeError {
  const { createdAtMs } = proposal;
  const authors = listAuthors(proposal);
  const { person } = reviewer;
  const pending = listUnacknowledgedProtections(proposal);
  if (pending.length === 0) return isAdmin(reviewer) ? [] : createForbiddenError('only an admin can do this');
  const isLate = Date.now() >= createdAtMs + LIMITS.proposalMs;
  const isSuccessor = (previous: ProtectionRecord) => {
    const current = currentProtections.find(({ id }) => id === previous.id);
    if (current !== undefined) return canApprove(current, authors, person);
    return (
      isAdmin(reviewer) &&
      !authors.some((author) =>
        isSamePerson({ createdTick: Number.POSITIVE_INFINITY, tokens: [] }, author, person),
      )
    );
  };
  const ids = pending
    .filter((protection) => canReviewUnder(reviewer, protection))
    .filter((protection) => canApprove(protection, authors, person) || (isLate && isSuccessor(protection)))
    .map(({ id }) => id);
  return (
    (ids.length > 0 ? findReviewerRefusal(reviewer) : findApprovalRefusal(reviewer, proposal, pending)) ?? ids
  );
}

function isAdmin({ principal }: Reviewer): boolean {
  return principal.access.estateWide.has('review:write');
}

function createForbiddenError(reason: string): ColonnadeError {
  return new ColonnadeError('forbidden', reason.replace(/\.$/u, ''));
}
