// How a protection sees a person. An admin can create a token under any name, so a token's creator can disqualify it,
// but never gives it any authority.
import type { ProtectionRecord } from '@colonnade/estate-store';
import { type CredentialChainLink, isSameIdentity, listPersonNames, type Person } from '../auth/person.ts';

export type { Person };

/** A person, with the approver groups that they are in. See approver-groups.ts. */
export type PersonWithGroups = Person & { groups?: readonly string[] | undefined };

type TokenPolicy = Pick<ProtectionRecord, 'createdTick' | 'tokens'>;

/**
 * Returns the person's name if the protection knows their credential. It knows all sign-ins, the tokens that are older
 * than itself, the tokens that it lists, and any tokens that these create under their own name.
 */
export function getNameIfCredentialAccepted(protection: TokenPolicy, person: Person): string | undefined {
  const name = getPersonName(person);
  const chain = getCredentialChain(protection, person);
  return chain.some((link) => isAccepted(protection, link)) && chain.every(({ sub }) => sub === name)
    ? name
    : undefined;
}

/** Whether the protection knows the person's credential, and `names` includes them. */
export function isListedPerson(names: readonly string[], protection: TokenPolicy, person: Person): boolean {
  const name = getNameIfCredentialAccepted(protection, person);
  return name !== undefined && names.includes(name);
}

export function isApprover(protection: ProtectionRecord, person: PersonWithGroups): boolean {
  return isListedPerson(protection.approvers, protection, person) || isInApproverGroup(protection, person);
}

/** The protection must know this very credential, or an admin could join a team with a new token in their own name. */
export function isInApproverGroup(
  protection: TokenPolicy & Pick<ProtectionRecord, 'approverGroups'>,
  person: PersonWithGroups,
): boolean {
  return isAccepted(protection, person.tokens[0]) && hasApproverGroup(protection, person);
}

export function hasApproverGroup(
  { approverGroups = [] }: Pick<ProtectionRecord, 'approverGroups'>,
  { groups = [] }: PersonWithGroups,
): boolean {
  return approverGroups.some((group) => groups.includes(group));
}

/** Names a protection's approvers and groups, for a message. */
export function listApproverNames({ approvers, approverGroups = [] }: ProtectionRecord): string[] {
  return [...approvers, ...approverGroups.map((group) => `the group ${group}`)];
}

/** Returns the other users who count as authors of whatever a token does, because the protection doesn't know it. */
export function listTokenCreators(protection: TokenPolicy, person: Person): string[] {
  const names = new Set(getCredentialChain(protection, person).map(({ sub }) => sub));
  return [...names].filter((name) => name !== getPersonName(person));
}

/** Whether one person could be behind both credentials. */
export function isSamePerson(protection: TokenPolicy, first: Person, second: Person): boolean {
  const collectNames = (person: Person) =>
    new Set([...listPersonNames(person), ...listTokenCreators(protection, person)]);
  return (
    isSameIdentity(first.identity, second.identity) ||
    !collectNames(first).isDisjointFrom(collectNames(second))
  );
}

/** Returns the name on the caller's own token. */
export function getPersonName({ tokens: [ownToken] }: Person): string {
  return ownToken.sub;
}

/** Returns a credential and its creators, up to the first one that the protection accepts in its own right. */
function getCredentialChain(protection: TokenPolicy, { tokens }: Person): readonly CredentialChainLink[] {
  const last = tokens.findIndex((link) => isAccepted(protection, link));
  return last < 0 ? tokens : tokens.slice(0, last + 1);
}

function isAccepted({ createdTick, tokens }: TokenPolicy, { id, tick }: CredentialChainLink): boolean {
  return tick < createdTick || tokens.includes(id);
}
