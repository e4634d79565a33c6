import { createHash, randomUUID, timingSafeEqual } from 'node:crypto';
import {
  BOOTSTRAP_SUB,
  ColonnadeError,
  computeGrantRequestDigest,
  deriveGrantKey,
  GRANT_AUDIENCE,
  GRANT_LIFETIME_S,
  type GrantedEndpoint,
  getRolePermissions,
  MASTER_TOKEN_TYP,
  type Permission,
  parseApiTokenId,
  type RequestWithoutGrant,
  type Role,
  resolveTeamRoles,
  type SignInIdentity,
  TEAM_ROLE_PERMISSIONS,
  type Teams,
} from '@colonnade/contracts';
import type { ApiTokenRecord, EstateStore } from '@colonnade/estate-store';
import type { GrantedRoles } from '@colonnade/identity';
import { decodeProtectedHeader, SignJWT } from 'jose';
import type { z } from 'zod';
import { isForceExpired, isSignIn, isTokenLive } from './api-token.ts';
import type { CallerAccess } from './caller-access.ts';
import { looksLikeJwt, type OidcVerifier } from './oidc.ts';
import { isRevoked } from './revocations.ts';
import { TokenRefusal } from './token-refusal.ts';
import type { createTokenUseRecorder } from './token-use.ts';
import {
  extractToken,
  WORKLOAD_PERMISSIONS,
  type WorkloadAuthenticator,
  type WorkloadCredential,
} from './workload.ts';

type AuthStore = Pick<EstateStore, 'getToken'> & CallerAccess['tree'];

export type AuthenticationDeps = {
  store: AuthStore;
  /** Undefined if only API tokens are accepted. */
  oidc: OidcVerifier | undefined;
  workloads: WorkloadAuthenticator;
  recordUse: ReturnType<typeof createTokenUseRecorder>;
  /**
   * The `retire_bootstrap_token` setting. It is checked whenever a token is used, because a pillar-api with other
   * settings may still register a bootstrap token.
   */
  isBootstrapRetired: boolean;
  teams?: Teams | undefined;
};

/** The caller of a request. Its token is kept in the closure of `withGrant` for the duration of the request. */
export type Principal = {
  sub: string;
  /**
   * The API token's ID. For a sign-in obtained with an API token, this is that token's ID. Undefined for a bearer token
   * from OIDC_ISSUER.
   */
  tokenId: string | undefined;
  /** The person or CI job that signed in at an issuer. Compare identities by issuer and subject, never by name. */
  identity?: SignInIdentity | undefined;
  /**
   * The signed-in person who created the caller's API token, and who counts as the author of whatever the token does.
   */
  madeBy?: SignInIdentity | undefined;
  /** A person's groups at the issuer, as far as a role line names them. An API token has none. */
  groups?: readonly string[] | undefined;
  /** Set for a bearer token from OIDC_ISSUER, which identifies a person but is not a sign-in. */
  bearer?: { identity: SignInIdentity; jti: string | undefined; issuedAtMs: number };
  /** The caller's sign-in record, whether it was obtained from an issuer or with an API token. */
  signIn?: ApiTokenRecord | undefined;
  /**
   * Callers with the same key share a rate limit. Each API token has its own key, while all tokens of an OpenID Connect
   * user share one.
   */
  rateKey: string;
  /** All roles, scoped or not. Audit records show them as the user's groups. */
  roles: readonly Role[];
  /** The roles that apply to the whole estate. */
  estateWideRoles: readonly Role[];
  /** The permissions of all the caller's roles, including scoped ones. `requirePermissionOn` checks the scope. */
  permissions: ReadonlySet<Permission>;
  access: CallerAccess;
  withGrant: WithGrant;
  /** Set if the caller is a workload that presents its identity or is requesting its first one. */
  workload: WorkloadCredential | undefined;
  /**
   * Authenticates the caller again, for work that outlasts a request.
   * @throws ColonnadeError the same errors as `authenticate`
   */
  renew: () => Promise<Principal>;
};

/** A dummy hash to compare against when the ID is unknown, so that known and unknown IDs take the same time. */
const DUMMY_HASH = Buffer.alloc(32);

/**
 * Authenticates a request. It reads the store every time, so deleting or revoking a token takes effect on the next
 * request.
 * @param headers must include Authorization or X-Colonnade-Token
 * @throws ColonnadeError `unauthorized` (with the same message for every bad API token) | `unavailable` if the issuer's
 * keys cannot be fetched
 */
export async function authenticate(
  authenticator: AuthenticationDeps,
  headers: Parameters<typeof extractToken>[0],
  nowMs: number,
): Promise<Principal> {
  const { store, oidc, workloads } = authenticator;
  const renew = () => authenticate(authenticator, headers, Date.now());
  const token = extractToken(headers);
  const workload = await workloads.authenticate(token, nowMs);
  if (workload !== undefined) return { ...buildWorkloadPrincipal(store, workload), renew };
  if (looksLikeMasterToken(token)) {
    throw new ColonnadeError(
      'unauthorized',
      `a master's token only works on the bridge: use an API token. For inventories, run "colonnade token create NAME --inventories-of MASTER"`,
    );
  }
  if (oidc !== undefined && looksLikeJwt(token)) {
    return { ...(await authenticateBearerToken(authenticator, oidc, token, nowMs)), renew };
  }
  if (looksLikeJwt(token)) {
    const reason = 'pillar-api has no OpenID Connect issuer: set OIDC_ISSUER, or use an API token';
    throw new ColonnadeError('unauthorized', `the bearer token is a JWT, and ${reason}`);
  }
  return { ...(await authenticateApiToken(authenticator, token, nowMs)), renew };
}

function looksLikeMasterToken(token: string): boolean {
  try {
    return looksLikeJwt(token) && decodeProtectedHeader(token).typ === MASTER_TOKEN_TYP;
  } catch {
    return false;
  }
}

/**
 * Authenticates a request by the token in the console's cookie.
 * @throws ColonnadeError `unauthorized`, including for a valid token that is not a sign-in
 */
export async function authenticateCookie(
  authenticator: AuthenticationDeps,
  token: string,
  nowMs: number,
): Promise<Principal> {
  const principal = await authenticateApiToken(authenticator, token, nowMs);
  if (principal.signIn === undefined)
    throw new ColonnadeError('unauthorized', 'the cookie does not contain a sign-in token');
  return { ...principal, renew: () => authenticateCookie(authenticator, token, Date.now()) };
}

async function authenticateApiToken(
  { store, recordUse, isBootstrapRetired, teams }: AuthenticationDeps,
  token: string,
  nowMs: number,
): Promise<Omit<Principal, 'renew'>> {
  const id = parseApiTokenId(token);
  const record = id === undefined ? undefined : await store.getToken(id);
  // A deleted token leaves nothing to compare with, so its ID is taken on trust. A wrong secret for an existing token
  // is not a use of that token.
  if (!matchesHash(record, token) || record === undefined)
    throw new TokenRefusal(record === undefined ? id : undefined);
  const createRefusal = () => new TokenRefusal(record.parentId ?? record.id, record.id);
  if (!isTokenLive(record, nowMs)) {
    // `health` reports a use after the expiry. Sign-ins are meant to run out.
    if (!isSignIn(record) && !isForceExpired(record)) recordUse(record, nowMs);
    throw createRefusal();
  }
  // A sign-in obtained with an API token acts as that token, and expires with it.
  const holder = record.parentId === undefined ? record : await store.getToken(record.parentId);
  if (holder === undefined || !isTokenLive(holder, nowMs)) throw createRefusal();
  if (isBootstrapRetired && holder.sub === BOOTSTRAP_SUB) throw createRefusal();
  recordUse(holder, nowMs);
  const { sub, identity, madeBy, groups } = holder;
  const rights = computeRights(holder, store, teams);
  return {
    sub,
    identity,
    madeBy,
    groups,
    tokenId: holder.id,
    signIn: isSignIn(record) ? record : undefined,
    rateKey: identity === undefined ? `token:${holder.id}` : `user:${sub}`,
    workload: undefined,
    ...rights,
    // Even a CI job without a role can look up its identity and sign out.
    permissions: identity === undefined ? rights.permissions : new Set([...rights.permissions, 'self:read']),
    withGrant: createGrantSigner({ token, tokenId: record.id, sub }),
  };
}

async function authenticateBearerToken(
  { store, teams }: AuthenticationDeps,
  oidc: OidcVerifier,
  token: string,
  nowMs: number,
): Promise<Omit<Principal, 'renew'>> {
  const identity = await oidc.verify(token, nowMs);
  if (await isRevoked(store, identity)) {
    throw new ColonnadeError('unauthorized', 'the bearer token was rejected: it was revoked');
  }
  return {
    sub: identity.sub,
    groups: identity.groups,
    tokenId: undefined,
    bearer: { identity: identity.account, jti: identity.jti, issuedAtMs: identity.issuedAtMs },
    rateKey: `user:${identity.sub}`,
    workload: undefined,
    ...computeRights(identity, store, teams),
    withGrant: async () => {
      const hint = 'ask an admin to create one with POST /tokens';
      throw new ColonnadeError(
        'forbidden',
        `this needs an API token of your own, not the issuer's: ${hint}`,
        {
          reason: 'needs_api_token',
        },
      );
    },
  };
}

/** Builds the principal for a workload, which has no roles, can act only on its own data, and cannot sign grants. */
function buildWorkloadPrincipal(store: AuthStore, workload: WorkloadCredential): Omit<Principal, 'renew'> {
  const isEnrollment = workload.kind === 'enrolment';
  const sub = isEnrollment ? 'enrolment' : workload.identity.sub;
  const permissions = new Set(
    WORKLOAD_PERMISSIONS[isEnrollment ? 'enrolment' : workload.identity.workload.kind],
  );
  return {
    sub,
    workload,
    permissions,
    tokenId: undefined,
    rateKey: `workload:${sub}`,
    roles: [],
    estateWideRoles: [],
    access: { estateWide: permissions, scoped: [], teams: [], checks: { count: 0 }, tree: store },
    withGrant: async () => {
      throw new ColonnadeError('forbidden', 'this needs an API token, not a workload identity', {
        reason: 'needs_api_token',
      });
    },
  };
}

/** Computes the permissions of these roles. Don't reuse the result across requests. */
export function computeRights(
  heldRoles: GrantedRoles & { inventoriesOf?: string | undefined },
  tree: CallerAccess['tree'],
  declaredTeams: Teams = {},
): Pick<Principal, 'roles' | 'estateWideRoles' | 'permissions' | 'access'> {
  const { roles, scopedRoles: scoped, inventoriesOf } = heldRoles;
  const teams = resolveTeamRoles(declaredTeams, heldRoles.teamRoles);
  const rolePermissions = new Set([
    ...getRolePermissions([...roles, ...scoped.map(({ role }) => role)]),
    ...teams.flatMap(({ role }) => TEAM_ROLE_PERMISSIONS[role]),
  ]);
  return {
    estateWideRoles: roles,
    roles: [...new Set([...roles, ...[...scoped, ...teams].map(({ role }) => role)])],
    permissions: inventoriesOf === undefined ? rolePermissions : new Set(['inventory:send']),
    access: {
      estateWide: getRolePermissions(roles),
      scoped,
      teams,
      declaredTeams,
      inventoriesOf,
      checks: { count: 0 },
      tree,
    },
  };
}

/** Returns the caller as an operation with `team: 'never'` sees them. */
export function dropTeamRoles(principal: Principal): Principal {
  const { estateWideRoles: roles, access } = principal;
  if (access.teams.length === 0) return principal;
  const rights = computeRights({ roles, scopedRoles: access.scoped }, access.tree);
  return { ...principal, ...rights, renew: async () => dropTeamRoles(await principal.renew()) };
}

function matchesHash(record: ApiTokenRecord | undefined, token: string): boolean {
  const actualHash = createHash('sha256').update(token).digest();
  const expectedHash = record === undefined ? DUMMY_HASH : Buffer.from(record.hash, 'hex');
  return expectedHash.length === actualHash.length && timingSafeEqual(expectedHash, actualHash);
}

/** Adds a grant to a crypto-kms request. The grant is valid only for that exact request. */
export type WithGrant = <Req extends z.ZodType>(
  endpoint: GrantedEndpoint<Req>,
  message: RequestWithoutGrant<Req>,
) => Promise<RequestWithoutGrant<Req> & { grant: string }>;

/**
 * Creates single-use grants for crypto-kms, signed with a key derived from the user's token. Each grant proves that
 * this user is making this specific request right now.
 */
export function createGrantSigner(holder: { token: string; tokenId: string; sub: string }): WithGrant {
  return async (endpoint, message) => {
    const { token, tokenId, sub } = holder;
    const key = deriveGrantKey(token);
    // Read the clock only once, or the grant could live a second too long.
    const nowS = Math.floor(Date.now() / 1000);
    try {
      const grant = await new SignJWT({
        act: endpoint.grant,
        res: computeGrantRequestDigest(endpoint, message),
      })
        .setProtectedHeader({ alg: 'HS256', kid: tokenId })
        .setAudience(GRANT_AUDIENCE)
        .setSubject(sub)
        .setJti(randomUUID())
        .setIssuedAt(nowS)
        .setExpirationTime(nowS + GRANT_LIFETIME_S)
        .sign(key);
      return { ...message, grant };
    } finally {
      key.fill(0);
    }
  };
}
