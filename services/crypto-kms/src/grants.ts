import { createHash, createSecretKey, type KeyObject, timingSafeEqual } from 'node:crypto';
import type { AuditSpan } from '@colonnade/audit';
import {
  type CallContext,
  ColonnadeError,
  computeGrantRequestDigest,
  GRANT_AUDIENCE,
  type GRANT_KEY_RIGHTS,
  GRANT_LIFETIME_S,
  type GrantAction,
  type GrantedEndpoint,
  kmsDeleteGrantKey,
  type ObjectRef,
  type RequestWithoutGrant,
  type RevealRights,
  type RoleScope,
  type Teams,
  zGrantClaims,
} from '@colonnade/contracts';
import { isCompactToken, toTokenError } from '@colonnade/identity';
import { errors, jwtVerify } from 'jose';
import type { z } from 'zod';
import type { RegisteredToken } from './api-tokens.ts';
import { ANONYMOUS_USER, type AuditTrail } from './audit-trail.ts';
import type { UsedGrantTracker } from './spent-tokens.ts';
import { type RevealTarget, resolveTeamRights, type TeamRights } from './team-rights.ts';

/** The parts of an API token or sign-in that are needed to check its grants. */
export type GrantHolder = Omit<RegisteredToken, 'origin'> & { isSignIn?: true };
type HolderLookup = { find(tokenId: string): Promise<GrantHolder | undefined> };

/** The user whose grant a request carries. */
type Granter = { sub: string; tokenId: string; revealRights: RevealRights };

/**
 * The result of using a grant. If there is no refusal, the grant was valid and is now used up. `holder` is set once the
 * signature has been verified.
 */
type GrantUse = {
  holder?: Granter;
  /** `unauthorized`, `forbidden` (the token lacks the right), or an error on our side. */
  refusal?: ColonnadeError;
};

export type GrantVerifier = {
  /**
   * Checks that a grant is for exactly this action and resource, and uses it up. Never throws.
   * @param reveals the places where the action decrypts secrets; the token must be allowed to reveal in all of them
   * @param service the service that the action is about, whose team's editors may do it too
   */
  use(
    grant: string,
    act: GrantAction,
    resource: string,
    reveals: readonly RevealTarget[],
    service?: string,
  ): Promise<GrantUse>;
};

type Right = (typeof GRANT_KEY_RIGHTS)[number];

/**
 * Any one of the listed rights is enough, although an action that decrypts secrets also needs `reveal`. `task.issue`
 * accepts `admin` because a stored admin token may lack the `task` right.
 */
const RIGHTS_BY_ACTION: Readonly<Record<GrantAction, readonly [Right, ...Right[]]>> = {
  reveal: ['reveal'],
  reseal: ['reveal'],
  'master.issue': ['admin'],
  'master.revoke': ['admin'],
  'reader.put': ['admin'],
  'reader.delete': ['admin'],
  'key.rotate': ['admin'],
  'key.min-version': ['admin'],
  'key.destroy': ['admin'],
  'key.undestroy': ['admin'],
  'task.issue': ['task', 'admin'],
  'enrolment.make': ['admin'],
  'authority.create': ['admin'],
  'authority.rotate': ['admin'],
  'sign-in.trade': ['reveal', 'task', 'admin'],
};

const NOT_IN_TEAM = "its team roles don't cover this, according to crypto-kms's own SIGN_IN_FILE and records";

/** The allowed clock skew between two hosts. */
const SKEW_S = 5;

export function createGrantVerifier(
  holders: HolderLookup,
  usedGrants: UsedGrantTracker,
  nowS: () => number,
  teams: Teams = {},
): GrantVerifier {
  return {
    async use(grant, act, resource, reveals, service) {
      const use: GrantUse = {};
      try {
        const { holder, claims } = await verifySignature(holders, grant, nowS());
        use.holder = { sub: holder.sub, tokenId: holder.token_id, revealRights: getRevealRights(holder) };
        checkPurpose(holder, claims, act, resource);
        const teamRights = resolveTeamRights(teams, holder.team_roles);
        if (!teamRights.allowsAction(act, service)) checkRight(holder, act, resource);
        checkReveals(holder, teamRights, reveals);
        // Do this last, so that a grant refused for any other reason isn't used up.
        if (!(await usedGrants.use(holder.token_id, claims.jti))) throw invalidGrantError('was used already');
      } catch (error) {
        use.refusal = toGrantRefusal(error);
      }
      return use;
    },
  };
}

type GrantClaims = z.output<typeof zGrantClaims>;

function checkPurpose(holder: GrantHolder, claims: GrantClaims, act: GrantAction, resource: string): void {
  if (claims.sub !== holder.sub) throw invalidGrantError('names a user who does not own the API token');
  if (claims.act !== act) throw invalidGrantError('is for another action');
  if (!constantTimeEqual(claims.res, resource)) throw invalidGrantError('is for another resource');
}

function checkRight(holder: GrantHolder, act: GrantAction, resource: string): void {
  if (act === 'reader.delete' && isOwnSignOut(holder, resource)) return;
  const rights = RIGHTS_BY_ACTION[act];
  if (rights.some((right) => holder.rights.includes(right))) return;
  const reason = `the API token does not have the "${rights[0]}" permission`;
  throw new ColonnadeError('forbidden', holder.team_roles ? `${reason}, and ${NOT_IN_TEAM}` : reason);
}

/** pillar-api signs each grant just before it sends it, so a wrong time is never the caller's fault. */
function toGrantRefusal(error: unknown): ColonnadeError {
  const refusal = toTokenError(error, 'the grant', 'is not a grant');
  const isUntimely =
    error instanceof errors.JWTExpired ||
    (error instanceof errors.JWTClaimValidationFailed &&
      error.reason === 'check_failed' &&
      error.claim === 'iat');
  if (!isUntimely) return refusal;
  const advice = "Try again, and check that the clocks of Colonnade's hosts agree";
  return new ColonnadeError(refusal.code, `${refusal.message}. ${advice}`);
}

/** Signing out doesn't require any right. */
function isOwnSignOut({ isSignIn, token_id }: GrantHolder, resource: string): boolean {
  return isSignIn === true && resource === computeGrantRequestDigest(kmsDeleteGrantKey, { token_id });
}

/**
 * Checks that the token may reveal secrets in these places. pillar-api checks this too, but repeating the check here
 * keeps someone with only pillar-api's credential from bypassing a token's roles.
 */
function checkReveals(holder: GrantHolder, teamRights: TeamRights, reveals: readonly RevealTarget[]): void {
  const outsideTeams = reveals.filter((target) => !teamRights.canReveal(target));
  if (outsideTeams.length === 0) return;
  if (!holder.rights.includes('reveal') && !teamRights.allowsAction('reveal', undefined))
    throw new ColonnadeError('forbidden', 'the API token does not have the "reveal" permission');
  if (
    holder.rights.includes('reveal') &&
    outsideTeams.every((target) => canReveal(holder.reveal_scopes, target))
  )
    return;
  throw new ColonnadeError('forbidden', 'the API token is not allowed to reveal this target or name');
}

function getRevealRights({ rights, reveal_scopes, team_roles = [] }: GrantHolder): RevealRights {
  const hasRight = rights.includes('reveal');
  return {
    everywhere: hasRight && reveal_scopes === undefined,
    scopes: hasRight ? (reveal_scopes ?? []) : [],
    team_roles: team_roles.filter(({ role }) => role === 'secret-reader'),
  };
}

/** Judges rights that were stored earlier as those of a grant are judged. */
export function canRevealWith(
  { everywhere, scopes, team_roles }: RevealRights,
  teams: Teams,
): (target: RevealTarget) => boolean {
  const teamRights = resolveTeamRights(teams, team_roles);
  return (target) => everywhere || canReveal(scopes, target) || teamRights.canReveal(target);
}

async function verifySignature(holders: HolderLookup, grant: string, nowS: number) {
  if (!isCompactToken(grant)) throw invalidGrantError('is not a grant');
  let holder: GrantHolder | undefined;
  const resolveKey = async ({ kid }: { kid?: unknown }): Promise<KeyObject> => {
    holder = typeof kid === 'string' ? await holders.find(kid) : undefined;
    if (holder === undefined) throw invalidGrantError('is not signed by a known API token');
    if (holder.expires_at_ms !== null && holder.expires_at_ms <= nowS * 1000)
      throw invalidGrantError('is signed by an API token that has expired');
    return createSecretKey(holder.grant_key_hex, 'hex');
  };
  const { payload } = await jwtVerify(grant, resolveKey, {
    algorithms: ['HS256'],
    audience: GRANT_AUDIENCE,
    requiredClaims: ['iat', 'exp'],
    clockTolerance: SKEW_S,
    // Refuses an `iat` in the future as well as one that is too old.
    maxTokenAge: GRANT_LIFETIME_S,
    currentDate: new Date(nowS * 1000),
  });
  const claims = zGrantClaims.safeParse(payload);
  if (!claims.success || holder === undefined) throw invalidGrantError('has a wrong or missing claim');
  // A signer may read the clock separately for `iat` and `exp`, so allow one extra second.
  // `maxTokenAge` still applies.
  if ((payload.exp ?? 0) - (payload.iat ?? 0) > GRANT_LIFETIME_S + 1)
    throw invalidGrantError(`is valid for longer than ${GRANT_LIFETIME_S} s`);
  return { holder: holder as GrantHolder, claims: claims.data };
}

function constantTimeEqual(a: string, b: string): boolean {
  const digest = (text: string) => createHash('sha256').update(text).digest();
  return timingSafeEqual(digest(a), digest(b));
}

function invalidGrantError(reason: string): ColonnadeError {
  return new ColonnadeError('unauthorized', `the grant ${reason}`);
}

/**
 * Whether a token with these scopes may reveal secrets at the given place. This service doesn't know the collection
 * tree, so a collection scope covers every collection here, and pillar-api does the exact check.
 * @param scopes undefined if the token is unrestricted
 */
function canReveal(scopes: readonly RoleScope[] | undefined, { tgt_type, name }: RevealTarget): boolean {
  if (scopes === undefined) return true;
  return scopes.some(({ tgt_types, collections, name_prefixes }) => {
    if (tgt_types !== undefined && !tgt_types.includes(tgt_type)) return false;
    if (collections !== undefined && tgt_type !== 'collection') return false;
    return name_prefixes === undefined || name_prefixes.some((prefix) => name?.startsWith(prefix) === true);
  });
}

/** A request that needs its own grant, and how to describe it in the audit log. */
type GuardedRequest<Req extends z.ZodType> = {
  endpoint: GrantedEndpoint<Req>;
  message: RequestWithoutGrant<Req> & { grant: string };
  call: CallContext;
  /** The verb for the audit record. Defaults to the grant's action. */
  verb?: string;
  /** The places where the request decrypts secrets, if any. */
  reveals?: readonly RevealTarget[];
  /** The service that the request is about, if any. */
  service?: string | undefined;
  objectRef: ObjectRef;
};

/**
 * Runs a request that pillar-api makes on behalf of a user. It requires a grant signed by that user's API token, and
 * writes an audit record.
 */
export type GrantGuard = <T, Req extends z.ZodType>(
  request: GuardedRequest<Req>,
  record: (span: AuditSpan, work: () => Promise<T>) => Promise<T>,
  work: (holder: Granter) => Promise<T>,
) => Promise<T>;

export function createGrantGuard(grants: GrantVerifier, trail: AuditTrail): GrantGuard {
  return async (request, record, work) => {
    const { endpoint, message, call, reveals = [] } = request;
    const act = endpoint.grant;
    const { holder, refusal } = await grants.use(
      message.grant,
      act,
      computeGrantRequestDigest(endpoint, message),
      reveals,
      request.service,
    );
    const span = trail.begin({
      verb: request.verb ?? act,
      endpoint,
      call,
      user:
        holder === undefined
          ? ANONYMOUS_USER
          : { username: holder.sub, groups: [`colonnade:api-token:${holder.tokenId}`] },
      caller: 'pillar-api',
      objectRef: request.objectRef,
    });
    return record(span, async () => {
      if (refusal !== undefined) throw refusal;
      if (holder === undefined) throw new ColonnadeError('internal', 'the grant has no holder');
      return work(holder);
    });
  };
}
