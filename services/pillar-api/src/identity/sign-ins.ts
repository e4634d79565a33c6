// Sign-ins are short-lived API tokens. Each is registered with crypto-kms before it is stored.
import { randomBytes } from 'node:crypto';
import { type CallContext, ColonnadeError, LIMITS, withNewDeadline } from '@colonnade/contracts';
import type { ApiTokenRecord, EstateStore } from '@colonnade/estate-store';
import {
  getKmsRightsForRoles,
  isKnownToKms,
  type LoggedClaims,
  PersonWithoutRole,
  type SignInTokens,
  type SignInVerifier,
} from '@colonnade/identity';
import type { DateGuard } from '@colonnade/service-kit/date-guard';
import {
  deriveGrantKeyHex,
  expireToken,
  generateToken,
  isSignIn,
  isTokenLive,
  type TokenDraft,
} from '../auth/api-token.ts';
import type { Principal } from '../auth/authenticate.ts';
import { isSameIdentity } from '../auth/person.ts';
import type { Estate } from '../estate/estate.ts';
import { readOpenProposals } from '../estate/stored-proposals.ts';
import type { KmsClient } from '../kms/kms.ts';
import { endWiderSignIns } from './demotion.ts';

export type SignInDeps = { estate: Estate; kms: KmsClient };
type EndSignInDeps = SignInDeps & { config: { requestBudgetMs: number } };
type NewSignIn = { token: string; record: TokenDraft };

/** The maximum number of expired token records that one write removes. */
const SWEEP_BATCH_SIZE = 100;

const randomId = () => randomBytes(16).toString('hex');

/**
 * Signs in with an issuer's token. The name and roles come from this process's own check, never from crypto-kms.
 * @param rule the name of a CI rule, or null for a person's ID token
 * @throws ColonnadeError if the check or crypto-kms fails
 */
export async function signIn(
  { estate, kms, checkSignIn }: SignInDeps & { checkSignIn: SignInVerifier },
  proof: SignInTokens,
  rule: string | null,
  call: CallContext,
  seenClaims?: LoggedClaims,
): Promise<NewSignIn> {
  const createdAtMs = Date.now();
  const {
    tokenId = randomId(),
    usedUserInfo,
    ...signedIn
  } = await checkSignIn(proof, rule, createdAtMs, seenClaims).catch(async (error: unknown) => {
    if (error instanceof PersonWithoutRole)
      await endWiderSignIns(estate, error.identity, { roles: [], scopedRoles: [] });
    throw error;
  });
  // This comes first, because crypto-kms refuses someone who has too many sign-ins.
  if (rule === null) await endWiderSignIns(estate, signedIn.identity, signedIn);
  const newSignIn = generateToken(tokenId, { ...signedIn, createdAtMs });
  const key = { token_id: tokenId, grant_key_hex: deriveGrantKeyHex(newSignIn.token) };
  // The access token is a credential, so send it only if the sign-in would fail without it.
  const access = usedUserInfo && { access_token: proof.accessToken };
  await kms.signIn({ proof: proof.token, rule, ...key, ...access }, call);
  return await saveSignIn(estate, newSignIn);
}

/**
 * Trades the caller's API token for a short-lived sign-in. The sign-in has no roles of its own and takes them from the
 * API token on each request, so it expires with that token.
 * @throws ColonnadeError `conflict` if the caller has no API token | `rate_limited` | any crypto-kms error
 */
export async function tradeToken(
  { estate, kms }: SignInDeps,
  principal: Principal,
  call: CallContext,
): Promise<NewSignIn> {
  const createdAtMs = Date.now();
  const liveTokens = (await estate.store.listTokens()).filter((token) => isTokenLive(token, createdAtMs));
  const parent = liveTokens.find(({ id }) => id === principal.tokenId);
  if (parent === undefined)
    throw new ColonnadeError('conflict', 'only an API token can be traded for a sign-in');
  // crypto-kms enforces this limit too, but it is never told about a viewer's sign-ins.
  if (liveTokens.filter(({ parentId }) => parentId === parent.id).length >= LIMITS.signInsPerName)
    throw new ColonnadeError(
      'rate_limited',
      `this token already has ${LIMITS.signInsPerName} sign-ins: sign out of one first`,
    );
  const newSignIn = generateToken(randomId(), {
    sub: parent.sub,
    parentId: parent.id,
    roles: [],
    scopedRoles: [],
    createdAtMs,
    expiresAtMs: Math.min(
      parent.expiresAtMs ?? Number.POSITIVE_INFINITY,
      createdAtMs + LIMITS.tradedSignInMs,
    ),
  });
  if (isKnownToKms(parent))
    await kms.tradeToken(
      principal,
      { token_id: newSignIn.record.id, grant_key_hex: deriveGrantKeyHex(newSignIn.token) },
      call,
    );
  return await saveSignIn(estate, newSignIn);
}

async function saveSignIn(estate: Estate, newSignIn: NewSignIn): Promise<NewSignIn> {
  const { record } = newSignIn;
  await estate.write({
    by: record.sub,
    mutations: [{ kind: 'token.put', expect: 'absent', record }],
    events: [],
  });
  return newSignIn;
}

/**
 * Ends sign-ins in the store first, so that they are refused even while crypto-kms is down. The records stay until the
 * next sweep, so the call can be retried.
 * @throws ColonnadeError if the store or crypto-kms fails
 */
export async function endSignIns(
  deps: EndSignInDeps,
  principal: Principal,
  signIns: readonly ApiTokenRecord[],
  call: CallContext,
): Promise<void> {
  if (signIns.length === 0) return;
  const mutations = signIns.map(
    (token) => ({ kind: 'token.put', expect: undefined, record: expireToken(token) }) as const,
  );
  await deps.estate.write({ by: principal.sub, mutations, events: [] });
  await removeSignInsFromKms(deps, principal, signIns, call);
}

/**
 * Removes sign-ins from crypto-kms once they have ended in the store. That write can use up the request's time, so
 * this step has its own.
 * @throws ColonnadeError if crypto-kms fails
 */
export async function removeSignInsFromKms(
  { kms, config }: Omit<EndSignInDeps, 'estate'>,
  principal: Principal,
  signIns: readonly ApiTokenRecord[],
  requestCall: CallContext,
): Promise<void> {
  // A bearer token from OIDC_ISSUER cannot sign grants.
  if (principal.tokenId === undefined) return;
  // A sign-in can begin with any keyring, so it can also end with any.
  const call = { ...withNewDeadline(config.requestBudgetMs, requestCall), expectedKeyring: '' };
  const others = signIns.filter(({ id }) => id !== principal.signIn?.id);
  await Promise.all(others.map(({ id }) => kms.deleteReader(principal, id, call)));
  // The caller's own sign-in comes last, because it signs the grants.
  const ownSignIn = signIns.find(({ id }) => id === principal.signIn?.id);
  const rights = getKmsRightsForRoles({ roles: principal.roles, scopedRoles: [] });
  if (ownSignIn !== undefined && (ownSignIn.identity !== undefined || rights.length > 0))
    await kms.deleteReader(principal, ownSignIn.id, call);
}

/** @throws ColonnadeError if the store fails */
export async function sweepSignIns(
  store: Pick<EstateStore, 'listTokens' | 'listProposals' | 'write'>,
  dateGuard: DateGuard,
): Promise<'more' | undefined> {
  const atMs = dateGuard.trustedNowMs();
  if (atMs === undefined) return undefined;
  const signIns = (await store.listTokens()).filter(isSignIn);
  if (signIns.every((token) => isTokenLive(token, atMs))) return undefined;
  const needed = await findSignInsThatProposalsNeed(store, signIns);
  const mutations = buildExpiredTokenDeletions(
    signIns.filter((token) => !needed.has(token)),
    atMs,
  );
  if (mutations.length === 0) return undefined;
  await store.write({ by: 'pillar-api', mutations, events: [], atMs });
  return mutations.length === SWEEP_BATCH_SIZE ? 'more' : undefined;
}

/**
 * A person's newest sign-in decides whether their open proposals and approvals still count. Without it, they would get
 * back the roles and groups that they had at the time.
 */
async function findSignInsThatProposalsNeed(
  store: Pick<EstateStore, 'listProposals'>,
  signIns: readonly ApiTokenRecord[],
) {
  const newestFirst = signIns.toSorted((a, b) => b.createdAtMs - a.createdAtMs);
  const people = (await readOpenProposals(store))
    .flatMap(({ author, approvals }) => [author, ...approvals.map(({ person }) => person)])
    .filter(({ identity }) => identity?.kind === 'person');
  return new Set(
    people.map(({ identity }) => newestFirst.find((token) => isSameIdentity(token.identity, identity))),
  );
}

/** Builds the deletions for the expired tokens in a list, up to the limit for one write. */
export function buildExpiredTokenDeletions(tokens: readonly ApiTokenRecord[], nowMs: number) {
  const expired = tokens.filter((token) => !isTokenLive(token, nowMs)).slice(0, SWEEP_BATCH_SIZE);
  return expired.map(({ id, tick }) => ({ kind: 'token.delete', id, expect: tick }) as const);
}
