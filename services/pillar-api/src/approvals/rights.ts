import { ColonnadeError, type SignInSettings } from '@colonnade/contracts';
import type { ProtectionRecord } from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';
import { isApprover, isSamePerson, isTraceable, nameOf, nameUnder, type Person } from './people.ts';
import { mayApprove } from './plan.ts';
import type { Proposal } from './proposal.ts';

// Permission checks for proposals. Each `refuse` function returns an error, or undefined if the action is allowed.

export type Reviewer = { principal: Principal; person: Person; signInSettings: SignInSettings | undefined };
type Refusal = ColonnadeError | undefined;

export function readsAll({ access }: Principal): boolean {
  return access.whole.has('estate:read');
}

export function isAuthor({ sub }: Principal, { author }: Proposal): boolean {
  return nameOf(author) === sub;
}

/** Allows only an approver of at least one of the protections, and never the proposal's author. */
export function refuseApproval(
  { principal, person, signInSettings }: Reviewer,
  { author }: Proposal,
  protections: readonly ProtectionRecord[],
): Refusal {
  const [first] = protections;
  if (first === undefined)
    return new ColonnadeError('conflict', 'no protection holds this proposal, so it needs no approval');
  if (signInSettings?.people !== undefined && principal.identity?.kind !== 'person')
    return forbid('only a person who has signed in can do this: run "colonnade login"');
  if (!readsAll(principal)) return forbid('an approver must be able to read the whole estate');
  if (protections.some((one) => mayApprove(one, [author], person))) return undefined;
  const name = nameUnder(first, person);
  const younger =
    name === principal.sub ? '' : ` Your token is newer than the protection, so it counts as ${name}.`;
  if (protections.some((one) => isSamePerson(one, author, person)))
    return forbid(`you are its author, and a second person must do this.${younger}`);
  const approvers = new Set(protections.flatMap((one) => one.approvers));
  return forbid(`you are not among its approvers: ${[...approvers].join(', ')}.${younger}`);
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
 * Checks who may acknowledge an emergency change. Approvers added since then qualify too, because the original ones may
 * have left, but the protection as it was at the time decides who counts as a second person. If no protection held the
 * change, any admin can acknowledge it.
 */
export function refuseAcknowledgement(
  reviewer: Reviewer,
  proposal: Proposal,
  present: readonly ProtectionRecord[],
): Refusal {
  const protections = proposal.protections.map((former) => {
    const later = present.find(({ id }) => id === former.id)?.approvers ?? [];
    return { ...former, approvers: [...former.approvers, ...later] };
  });
  if (!protections.every((one) => isTraceable(one, reviewer.person)))
    return forbid(
      'your token and the tokens that created it are newer than the protection; use an older token or sign in',
    );
  if (protections.length > 0) return refuseApproval(reviewer, proposal, protections);
  return isAdmin(reviewer) ? undefined : forbid('only an admin can do this');
}

function isAdmin({ principal }: Reviewer): boolean {
  return principal.access.whole.has('review:write');
}

function forbid(why: string): ColonnadeError {
  return new ColonnadeError('forbidden', why.replace(/\.$/u, ''));
}
