import type { SignInSettings } from '@colonnade/contracts';
import type { ApiTokenRecord, EstateStore, ProtectionRecord } from '@colonnade/estate-store';
import type { StuckProtection } from '@colonnade/health';
import { CI_USER_PREFIX } from '@colonnade/identity';
import { isSignIn, isTokenLive } from '../auth/api-token.ts';
import { getTokenHolder } from '../auth/person.ts';
import { withApproverGroups } from './approver-groups.ts';
import { canReview, listGroupRoles, type WithConcernedTeams, withConcernedTeams } from './approver-roles.ts';
import { isProgramName, isUnableToReview } from './named-users.ts';
import type { Person } from './people.ts';
import { canApprove } from './plan.ts';

type Issuers = { signInSettings: SignInSettings | undefined; hasBearerTokens: boolean };

/**
 * Finds the protections that have fewer usable approvers than they need. Only an issuer knows its users, so any name
 * or group that could come from one counts as usable, unless its sign-ins show otherwise.
 * @throws ColonnadeError `unavailable`
 */
export async function findStuckProtections(
  store: Pick<EstateStore, 'listProtections' | 'listTokens'> & Parameters<typeof withConcernedTeams>[0],
  issuers: Issuers,
): Promise<StuckProtection[]> {
  const protections = await store.listProtections();
  const tokens = protections.length === 0 ? [] : await store.listTokens();
  const { signInSettings } = issuers;
  const requiresSignIn = signInSettings?.people !== undefined;
  const teamsField = signInSettings?.teams && { hasTeams: true };
  const stuck: StuckProtection[] = [];
  for (const protection of protections) {
    const { id, approvals } = protection;
    // Finding the teams reads the protection's minions, which readers of the whole estate make unnecessary.
    if (countApprovers(protection, tokens, issuers) >= approvals) continue;
    const usable = countApprovers(
      await withConcernedTeams(store, protection, signInSettings),
      tokens,
      issuers,
    );
    if (usable < approvals) stuck.push({ id, approvals, usable, requiresSignIn, ...teamsField });
  }
  return stuck;
}

function countApprovers(
  protection: WithConcernedTeams<ProtectionRecord>,
  tokens: readonly ApiTokenRecord[],
  { signInSettings, hasBearerTokens }: Issuers,
): number {
  const { approvers, approverGroups = [], approvals } = protection;
  const hasUsableGroup = approverGroups.some((group) =>
    listGroupRoles(group, tokens, signInSettings).some((granted) => canReview(protection, granted)),
  );
  if (hasUsableGroup && (signInSettings?.people !== undefined || hasBearerTokens)) return approvals;
  if (signInSettings?.people !== undefined)
    return approvers.filter(
      (name) => !isProgramName(name) && !isUnableToReview(protection, name, tokens, signInSettings),
    ).length;
  if (hasBearerTokens) return approvers.length;
  const people: Person[] = [];
  for (const token of tokens) {
    if (isSignIn(token) || !isTokenLive(token, Date.now()) || !canReview(protection, token)) continue;
    const holder = withApproverGroups(getTokenHolder(token), token, signInSettings);
    if (canApprove(protection, people, holder)) people.push(holder);
  }
  const jobs = signInSettings?.ci.filter(({ name }) => approvers.includes(CI_USER_PREFIX + name)) ?? [];
  return people.length + jobs.length;
}
