import { ColonnadeError, LIMITS, type SignInSettings } from '@colonnade/contracts';
import type { ProtectionRecord } from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';
import type { Reviewed } from './emergencies.ts';
import { creatorsUnder, isApprover, isSamePerson, knownName, nameOf, type Person } from './people.ts';
import { mayApprove } from './plan.ts';
import { authorsOf, type Proposal, unacknowledged } from './proposal.ts';

// Permission checks for proposals. Each `refuse` function returns an error, or undefined if the action is allowed.

export type Reviewer = { principal: Principal; person: Person; signInSettings: SignInSettings | undefined };
type Refusal = ColonnadeError | undefined;

export function readsAll({ access }: Principal): boolean {
  return access.whole.has('estate:read');
}

export function isAuthor({ sub }: Principal, { author }: Proposal): boolean {
  return nameOf(author) === sub;
}

/** Allows only an approver of at least one of the protections, and never one of the proposal's authors. */
export function refuseApproval(
  reviewer: Reviewer,
  proposal: Proposal,
  protections: readonly Reviewed[],
): Refusal {
  const [{ author }, authors] = [proposal, authorsOf(proposal)];
  const { person } = reviewer;
  if (protections.length === 0)
    return new ColonnadeError('conflict', 'no protection holds this proposal, so it needs no approval');
  const refusal = refuseReviewer(reviewer);
  if (refusal !== undefined || protections.some((one) => mayApprove(one, authors, person))) return refusal;
  const shared = protections.find((one) => isSamePerson(one, author, person));
  if (shared !== undefined)
    return forbid(
      `you are its author, and a second person must do this.${explainAuthors(shared, author, person)}`,
    );
  if (protections.some((one) => authors.some((other) => isSamePerson(one, other, person))))
    return forbid(
      'you supplied one of its secrets, so you count as an author, and someone else must review it',
    );
  const awaited = protections.find(({ awaits }) => awaits !== undefined);
  if (awaited !== undefined)
    return forbid(
      `the emergency change ${awaited.awaits} edited the protection ${awaited.id}. Until it is acknowledged, only the approvers and tokens from before it count, and you are not among them`,
    );
  const approvers = [...new Set(protections.flatMap((one) => one.approvers))].join(', ');
  const unknown = protections.find((one) => knownName(one, person) === undefined);
  const why =
    unknown === undefined
      ? ''
      : ` Your token is newer than the protection ${unknown.id}, and counts only if the protection lists it with --token.`;
  return forbid(`you are not among its approvers: ${approvers}.${why}`);
}

function refuseReviewer({ principal, signInSettings }: Reviewer): Refusal {
  if (signInSettings?.people !== undefined && principal.identity?.kind !== 'person')
    return forbid('only a person who has signed in can do this: run "colonnade login"');
  return readsAll(principal) ? undefined : forbid('an approver must be able to read the whole estate');
}

/** Explains why two different names count as one person, if a token's creator is the reason. */
function explainAuthors(protection: ProtectionRecord, author: Person, person: Person): string {
  if (nameOf(author) === nameOf(person)) return '';
  const explain = (whose: string, holder: Person) => {
    const creators = creatorsUnder(protection, holder).join(' and ');
    return creators && ` ${whose} token is newer than the protection, so it counts as ${creators} too.`;
  };
  return explain('Your', person) + explain("The author's", author);
}

export function refuseApply(
  { principal, person }: Reviewer,
  proposal: Proposal,
  protections: readonly ProtectionRecord[],
): Refusal {
  if (isAuthor(principal, proposal) || protections.some((one) => isApprover(one, person))) return undefined;
  return forbid('only its author or an approver can do this');
}

export function refuseClose(
  reviewer: Reviewer,
  proposal: Proposal,
  protections: readonly ProtectionRecord[],
): Refusal {
  return isAdmin(reviewer) ? undefined : refuseApply(reviewer, proposal, protections);
}

/**
 * Returns the protections under which the reviewer can acknowledge an emergency change. Each protection counts as it
 * was before the change, which may have edited it. Its approvers may have left, though, so after seven days a current
 * approver qualifies too, or another admin if the protection is gone. If no protection held the change, any admin can
 * acknowledge it.
 */
export function findAcknowledgeable(
  reviewer: Reviewer,
  proposal: Proposal,
  present: readonly ProtectionRecord[],
): string[] | ColonnadeError {
  const [{ createdAtMs }, authors] = [proposal, authorsOf(proposal)];
  const { person } = reviewer;
  const pending = unacknowledged(proposal);
  if (pending.length === 0) return isAdmin(reviewer) ? [] : forbid('only an admin can do this');
  const isLate = Date.now() >= createdAtMs + LIMITS.proposalMs;
  const isSuccessor = (former: ProtectionRecord) => {
    const current = present.find(({ id }) => id === former.id);
    if (current !== undefined) return mayApprove(current, authors, person);
    return (
      isAdmin(reviewer) &&
      !authors.some((one) => isSamePerson({ createdTick: Number.POSITIVE_INFINITY, tokens: [] }, one, person))
    );
  };
  const ids = pending
    .filter((one) => mayApprove(one, authors, person) || (isLate && isSuccessor(one)))
    .map(({ id }) => id);
  return (ids.length > 0 ? refuseReviewer(reviewer) : refuseApproval(reviewer, proposal, pending)) ?? ids;
}

function isAdmin({ principal }: Reviewer): boolean {
  return principal.access.whole.has('review:write');
}

function forbid(why: string): ColonnadeError {
  return new ColonnadeError('forbidden', why.replace(/\.$/u, ''));
}
