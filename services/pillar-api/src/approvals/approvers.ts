import { getRolePermissions, type SignInSettings } from '@colonnade/contracts';
import type { ApiTokenRecord, EstateStore, ProtectionRecord } from '@colonnade/estate-store';
import type { StuckProtection } from '@colonnade/health';
import { CI_USER_PREFIX } from '@colonnade/identity';
import { isSignIn, isTokenLive } from '../auth/api-token.ts';
import { getTokenHolder } from '../auth/person.ts';
import { isProgramName, isUnableToReview } from './named-users.ts';
import type { Person } from './people.ts';
import { canApprove } from './plan.ts';

type Issuers = { signInSettings: SignInSettings | undefined; hasBearerTokens: boolean };

/**
 * Finds the protections that have fewer usable approvers than they need. Only an issuer knows its users, so any name
 * that could come from one counts as usable, unless its sign-ins show otherwise.
 * @throws ColonnadeError `unavailable`
 */
export async function findStuckProtections(
  store: Pick<EstateStore, 'listProtections' | 'listTokens'>,
  issuers: Issuers,
): Promise<StuckProtection[]> {
  const protections = await store.listProtections();
  const tokens = protections.length === 0 ? [] : await store.listTokens();
  return protections.flatMap((protection): StuckProtection[] => {
    const { id, approvals } = protection;
    const usable = countApprovers(protection, tokens, issuers);
    if (usable >= approvals) return [];
    return [{ id, approvals, usable, requiresSignIn: issuers.signInSettings?.people !== undefined }];
  });
}

function countApprovers(
  protection: ProtectionRecord,
  tokens: readonly ApiTokenRecord[],
  { signInSettings, hasBearerTokens }: Issuers,
): number {
  const { approvers } = protection;
  if (signInSettings?.people !== undefined)
    return approvers.filter((name) => !isProgramName(name) && !isUnableToReview(name, tokens, signInSettings))
      .length;
  if (hasBearerTokens) return approvers.length;
  const people: Person[] = [];
  for (const token of tokens) {
    if (
      isSignIn(token) ||
      !isTokenLive(token, Date.now()) ||
      !getRolePermissions(token.roles).has('estate:read')
    )
      continue;
    const holder = getTokenHolder(token);
    if (canApprove(protection, people, holder)) people.push(holder);
  }
  const jobs = signInSettings?.ci.filter(({ name }) => approvers.includes(CI_USER_PREFIX + name)) ?? [];
  return people.length + jobs.length;
}
