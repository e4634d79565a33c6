// Both pillar-api and crypto-kms run these sign-in checks, so that neither has to trust the other.

import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import {
  BOOTSTRAP_SUB,
  type CiRule,
  ColonnadeError,
  clipText,
  LIMITS,
  type PeopleSignInSettings,
  parseMessage,
  ROOT_KEY_RULE_NAME,
  type SignInIdentity,
  type SignInSettings,
  zSignInSettings,
} from '@colonnade/contracts';
import { decodeTextFile } from '@colonnade/contracts/text-file';
import { createLocalJWKSet, type JWTPayload } from 'jose';
import { type TokenErrorWording, tokenRejectedError, verifyIssuerToken } from './issuer-token.ts';
import { buildKeySignInRule, getKeyProofAgeLimit } from './key-proof.ts';
import { createIssuerKeyProvider, type DiscoveredIssuer, type IssuerKeyProvider } from './oidc-discovery.ts';
import {
  type GrantedRoles,
  getGroups,
  hasGroupsClaim,
  mapClaimsToRoles,
  splitRolesByScope,
} from './oidc-roles.ts';
import { requireUserName } from './oidc-user.ts';
import { API_TOKEN_NAME_PREFIX } from './token-rules.ts';
import { fetchUserInfo } from './user-info.ts';

/** A signed-in person or job, with its roles and expiry time. */
export type VerifiedSignIn = GrantedRoles & {
  sub: string;
  identity: SignInIdentity;
  expiresAtMs: number;
  /**
   * The ID that the API token must have, which makes an ID token or a root key proof single-use. Undefined for a CI
   * job, whose token can have any ID.
   */
  tokenId: string | undefined;
  /** Whether the check needed the access token. */
  usedUserInfo?: boolean;
};

/** A token from an issuer. A person's ID token comes with an access token for the UserInfo endpoint. */
export type SignInTokens = { token: string; accessToken?: string | undefined };

/** The verified claims that a check has read so far, shortened for the log. */
export type LoggedClaims = { subject?: string; groups?: string[]; groupCount?: number };

/**
 * @param rule the name of a CI rule; null for a person's ID token
 * @param loggedClaims filled in during the check, so that the caller can log a refusal
 * @throws ColonnadeError `unauthorized`, `forbidden` (a person without a role), `conflict` (not set up), or
 * `unavailable` (the issuer's keys or its UserInfo endpoint)
 */
export type SignInVerifier = (
  proof: SignInTokens,
  rule: string | null,
  nowMs: number,
  loggedClaims?: LoggedClaims,
) => Promise<VerifiedSignIn>;

/** A CI job's user name is this prefix followed by the name of its rule. */
export const CI_USER_PREFIX = 'ci/';
/** The user name given to anyone who signs in with the root key. */
export const ROOT_KEY_SUB = `${CI_USER_PREFIX}${ROOT_KEY_RULE_NAME}`;
const ROOT_KEY_LIFETIME_S = 3600;
const MAX_QUOTED_GROUPS = 20;
const MAX_QUOTED_CHARS = 200;

const PERSON_WORDING: TokenErrorWording = {
  subject: 'the ID token',
  maxAge: `${LIMITS.idTokenAgeMs / 60_000} minutes`,
  fewerGroups:
    'Use app roles (groups_claim: roles), or let the issuer send only groups assigned to the application',
};
const JOB_WORDING: TokenErrorWording = { ...PERSON_WORDING, subject: "the platform's token" };
const ROOT_KEY_WORDING: TokenErrorWording = {
  ...PERSON_WORDING,
  subject: 'the proof of the root key',
  maxAge: '2 minutes',
};

/**
 * Reads SIGN_IN_FILE, if it is set.
 * @throws ColonnadeError `misconfigured`, listing every problem
 */
export function readSignInSettings(file: string | undefined): SignInSettings | undefined {
  if (file === undefined) return undefined;
  const result = zSignInSettings.safeParse(readJson(file));
  if (result.success) return result.data;
  const problems = result.error.issues.map(({ path, message }) =>
    path.length === 0 ? message : `${path.join('.')}: ${message}`,
  );
  throw new ColonnadeError('misconfigured', `SIGN_IN_FILE: ${file}: ${problems.join('; ')}`);
}

function readJson(file: string): unknown {
  try {
    const text = decodeTextFile(readFileSync(file), 'it');
    const settings = JSON.parse(text);
    // JSON.parse would silently drop a team whose name is repeated. Files without teams were never this strict.
    if (settings?.teams !== undefined) parseMessage(text);
    return settings;
  } catch (cause) {
    throw new ColonnadeError('misconfigured', `SIGN_IN_FILE: ${file}${describeReadFailure(cause)}`, {
      cause,
    });
  }
}

function describeReadFailure(cause: unknown): string {
  if (cause instanceof ColonnadeError) return `: ${cause.message}`;
  if (!(cause instanceof SyntaxError)) return ' cannot be read';
  return ` is not JSON${/ \(line \d+ column \d+\)$/u.exec(cause.message)?.[0] ?? ''}`;
}

/**
 * Whether the settings retire the bootstrap token.
 * @param tokenFile BOOTSTRAP_TOKEN_FILE
 * @throws ColonnadeError `misconfigured` if the token is retired but still configured
 */
export function isBootstrapRetired(
  settings: SignInSettings | undefined,
  tokenFile: string | undefined,
): boolean {
  if (!settings?.retire_bootstrap_token) return false;
  if (tokenFile === undefined) return true;
  throw new ColonnadeError(
    'misconfigured',
    'SIGN_IN_FILE has retire_bootstrap_token: remove BOOTSTRAP_TOKEN_FILE, and delete its file',
  );
}

/** Builds the error for a sign-in method that isn't configured. */
export function signInNotConfiguredError(method: string): ColonnadeError {
  return new ColonnadeError(
    'conflict',
    `${method} is not set up: add it to sign_in (SIGN_IN_FILE), or use an API token`,
  );
}

/**
 * Creates a function that verifies issuers' tokens against these settings. Each issuer's keys are fetched on first use.
 */
export function createSignInVerifier(settings: SignInSettings | undefined): SignInVerifier {
  const issuers = new Map<string, DiscoveredIssuer>();
  const discover = (issuer: string): DiscoveredIssuer => {
    const discovered = issuers.get(issuer) ?? createIssuerKeyProvider(issuer);
    issuers.set(issuer, discovered);
    return discovered;
  };
  const getRuleKeys = ({ issuer, jwks }: Pick<CiRule, 'issuer' | 'jwks'>): IssuerKeyProvider =>
    jwks === undefined ? discover(issuer) : { get: async () => createLocalJWKSet(jwks) };
  return async (proof, ruleName, nowMs, loggedClaims = {}) => {
    const { token } = proof;
    if (ruleName === null) {
      if (settings?.people === undefined) throw signInNotConfiguredError('sign-in for people');
      return await checkPerson(settings.people, discover(settings.people.issuer), proof, nowMs, loggedClaims);
    }
    if (ruleName === ROOT_KEY_RULE_NAME) {
      if (settings?.root_public_key === undefined) throw signInNotConfiguredError('root_public_key');
      const rootKeyRule = buildKeySignInRule(
        ruleName,
        settings.root_public_key,
        'admin',
        ROOT_KEY_LIFETIME_S,
      );
      const signedIn = await checkJob(
        { ...rootKeyRule, audience: settings.url },
        getRuleKeys(rootKeyRule),
        token,
        nowMs,
        loggedClaims,
        ROOT_KEY_WORDING,
      );
      return { ...signedIn, tokenId: deriveTokenId(token) };
    }
    const rule = settings?.ci.find((candidate) => candidate.name === ruleName);
    if (settings === undefined || rule === undefined)
      throw signInNotConfiguredError('a CI rule with this name');
    return await checkJob({ ...rule, audience: settings.url }, getRuleKeys(rule), token, nowMs, loggedClaims);
  };
}

/** The issuer has vouched for this person, but none of their groups has a role. */
export class PersonWithoutRole extends ColonnadeError {
  readonly identity: SignInIdentity;

  constructor(identity: SignInIdentity, message: string) {
    super('forbidden', message);
    this.identity = identity;
  }
}

async function checkPerson(
  people: PeopleSignInSettings,
  discovered: DiscoveredIssuer,
  { token: idToken, accessToken }: SignInTokens,
  nowMs: number,
  loggedClaims: LoggedClaims,
): Promise<VerifiedSignIn> {
  const { issuer, client_id: audience, name_claim: nameClaim, groups_claim: groupsClaim } = people;
  const options = {
    issuer,
    audience,
    requiredClaims: ['iat'],
    maxTokenAge: LIMITS.idTokenAgeMs / 1000,
    currentDate: new Date(nowMs),
  };
  const claims = await verifyIssuerToken(idToken, discovered, options, PERSON_WORDING);
  loggedClaims.subject = shorten(String(claims.sub));
  if ([claims.aud].flat().length > 1 && claims.azp !== audience)
    throw tokenRejectedError(
      PERSON_WORDING,
      'it was also issued for other audiences, and its "azp" is not this client',
    );
  const identity = { kind: 'person', issuer, subject: requireSubject(claims, PERSON_WORDING) } as const;

  const hasName = hasNameClaims(claims, nameClaim);
  const hasGroups = hasGroupsClaim(claims, groupsClaim);
  const url = discovered.getUserInfoUrl();
  const usedUserInfo = !(hasName && hasGroups) && url !== undefined && accessToken !== undefined;
  const missingClaim = hasName ? groupsClaim : nameClaim in claims ? 'email_verified' : nameClaim;
  const fallback = usedUserInfo
    ? await fetchUserInfo(url, accessToken, identity.subject, missingClaim)
    : claims;
  // The claims are never merged, so that `email_verified` cannot vouch for an address from the other source.
  const sub = requirePersonName(hasName ? claims : fallback, nameClaim);
  const grantedRoles = requirePersonRoles(identity, hasGroups ? claims : fallback, people, loggedClaims);
  const expiresAtMs = nowMs + people.life_s * 1000;
  return { ...grantedRoles, sub, identity, tokenId: deriveTokenId(idToken), expiresAtMs, usedUserInfo };
}

function requirePersonRoles(
  identity: SignInIdentity,
  claims: JWTPayload,
  { roles, groups_claim: claim }: PeopleSignInSettings,
  loggedClaims: LoggedClaims,
): GrantedRoles {
  const groups = getGroups(claims, claim);
  loggedClaims.groups = groups.slice(0, MAX_QUOTED_GROUPS).map(shorten);
  loggedClaims.groupCount = groups.length;
  const grantedRoles = mapClaimsToRoles(roles, claims, claim, PERSON_WORDING);
  if (grantedRoles.groups !== undefined) return grantedRoles;
  const omittedCount = groups.length - loggedClaims.groups.length;
  const groupList = `${JSON.stringify(loggedClaims.groups)}${omittedCount > 0 ? ` and ${omittedCount} more` : ''}`;
  throw new PersonWithoutRole(
    identity,
    hasGroupsClaim(claims, claim)
      ? `no group in the claim "${claim}" has a role: ask to join a group that is listed in sign_in. The issuer sent ${groupList}`
      : `the issuer sent no claim "${claim}": either you are in no group, or "scopes" or "groups_claim" in sign_in is wrong`,
  );
}

function shorten(text: string): string {
  return clipText(text, MAX_QUOTED_CHARS).toWellFormed();
}

/** Leaves the signature out of the hash, because anyone can derive a second valid ECDSA signature from the first. */
function deriveTokenId(proof: string): string {
  return hash('sha256', proof.slice(0, proof.lastIndexOf('.'))).slice(0, 32);
}

function hasNameClaims(claims: JWTPayload, nameClaim: string): boolean {
  return claims[nameClaim] !== undefined && (nameClaim !== 'email' || claims.email_verified !== undefined);
}

function requirePersonName(claims: JWTPayload, nameClaim: string): string {
  if (claims[nameClaim] === undefined)
    throw new ColonnadeError(
      'unauthorized',
      `the issuer sent no claim "${nameClaim}": check "scopes" and "name_claim" in sign_in`,
    );
  const name = requireUserName(claims, nameClaim, PERSON_WORDING);
  // Some issuers, such as Cognito, send the flag as a string.
  if (nameClaim === 'email' && String(claims.email_verified) !== 'true')
    throw tokenRejectedError(
      PERSON_WORDING,
      'the issuer has not verified the email address. Verify your address with the issuer, or ask an admin to change "name_claim" in sign_in',
    );
  if (name === BOOTSTRAP_SUB || name.startsWith(API_TOKEN_NAME_PREFIX) || name.startsWith(CI_USER_PREFIX))
    throw tokenRejectedError(
      PERSON_WORDING,
      `its claim "${nameClaim}" contains a name that is reserved for tokens and jobs`,
    );
  return name;
}

async function checkJob(
  rule: CiRule & { audience: string },
  keys: IssuerKeyProvider,
  token: string,
  nowMs: number,
  loggedClaims: LoggedClaims,
  wording = JOB_WORDING,
): Promise<VerifiedSignIn> {
  const { issuer, audience } = rule;
  const options = {
    issuer,
    audience,
    requiredClaims: [],
    currentDate: new Date(nowMs),
    ...getKeyProofAgeLimit(issuer),
  };
  const claims = await verifyIssuerToken(token, keys, options, wording);
  loggedClaims.subject = shorten(String(claims.sub));
  for (const [name, expected] of Object.entries(rule.claims)) {
    const isScalar = ['string', 'number', 'boolean'].includes(typeof claims[name]);
    if (isScalar && String(claims[name]) === expected) continue;
    const actual = shorten(JSON.stringify(claims[name]) ?? 'missing');
    throw tokenRejectedError(
      wording,
      `its claim "${name}" is ${actual}, which does not match the rule "${rule.name}"`,
    );
  }
  return {
    ...splitRolesByScope(rule.roles),
    sub: `${CI_USER_PREFIX}${rule.name}`,
    identity: { kind: 'ci', issuer, subject: requireSubject(claims, wording) },
    tokenId: undefined,
    expiresAtMs: nowMs + rule.life_s * 1000,
  };
}

function requireSubject({ sub }: JWTPayload, wording: TokenErrorWording): string {
  if (typeof sub === 'string' && sub !== '' && sub.isWellFormed()) return sub;
  throw tokenRejectedError(wording, 'wrong or missing "sub"');
}
