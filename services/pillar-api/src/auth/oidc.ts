import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import { isCompactToken } from '@colonnade/identity';
import { errors, type JWTPayload, jwtVerify } from 'jose';
import { createIssuerKeys, type IssuerKeys, isSafeUrl, unavailable } from './oidc-discovery.ts';
import { type GroupRole, groupsOf, type Held, readGroupRoles, rolesOfGroups } from './oidc-roles.ts';
import { imitatesEscaped, userNameOf } from './oidc-user.ts';

/** Signatures with a private key only: a shared secret or none at all is no proof of the issuer. */
export const OIDC_ALGORITHMS = [
  ...['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512'],
  ...['ES256', 'ES384', 'ES512', 'EdDSA', 'Ed25519'],
] as const;

export type OidcOptions = {
  issuer: string;
  audience: string;
  algorithms: readonly string[];
  subClaim: string;
  groupsClaim: string;
  groupRoles: readonly GroupRole[];
  /** A token older than this is refused, whatever its `exp`; so long may a revoked one work. */
  maxAgeS: number;
};

/** The user of a token of the issuer. */
export type OidcIdentity = Held & { sub: string; jti: string | undefined; issuedAtMs: number };

export type Oidc = {
  maxAgeS: number;
  /** @throws ColonnadeError `unauthorized` | `unavailable` (the issuer's keys cannot be had) */
  verify(token: string, nowMs: number): Promise<OidcIdentity>;
};

/** Seconds by which the clocks of two hosts may differ. */
const CLOCK_TOLERANCE_S = 30;

const FEWER_GROUPS =
  'Use app roles (OIDC_GROUPS_CLAIM=roles), or let the issuer send only groups assigned to the application';

/** A JSON Web Token by its form; whether it is one, `verify` says. */
export function looksLikeJwt(token: string): boolean {
  return /^[\w-]+\.[\w-]+\.[\w-]*$/u.test(token);
}

/** Bearer tokens of one OpenID Connect issuer. @throws ColonnadeError `misconfigured` */
function createOidc(options: OidcOptions, keys: IssuerKeys = createIssuerKeys(options.issuer)): Oidc {
  if (!isSafeUrl(options.issuer)) {
    throw new ColonnadeError('misconfigured', 'OIDC_ISSUER: must be https, or http on localhost');
  }
  return {
    maxAgeS: options.maxAgeS,
    async verify(token, nowMs) {
      if (token.length > LIMITS.oidcTokenChars)
        throw refuse(`it has more than ${LIMITS.oidcTokenChars} characters. ${FEWER_GROUPS}`);
      if (!isCompactToken(token)) throw refuse('not well formed');
      const getKey = await keys.get();
      try {
        const { payload } = await jwtVerify(token, getKey, {
          issuer: options.issuer,
          audience: options.audience,
          algorithms: [...options.algorithms],
          requiredClaims: ['exp', 'iat', options.subClaim],
          clockTolerance: CLOCK_TOLERANCE_S,
          maxTokenAge: options.maxAgeS,
          currentDate: new Date(nowMs),
        });
        return identityOf(options, payload);
      } catch (thrown) {
        throw toRefusal(thrown);
      }
    },
  };
}

function identityOf(options: OidcOptions, payload: JWTPayload): OidcIdentity {
  const subject = payload[options.subClaim];
  if (typeof subject !== 'string' || subject === '' || imitatesEscaped(subject))
    throw refuse(`its claim "${options.subClaim}" is missing, or is not a valid user id`);
  if (Object.hasOwn(payload._claim_names ?? {}, options.groupsClaim)) {
    throw refuse(
      `the user has too many groups, so the issuer left out "${options.groupsClaim}". ${FEWER_GROUPS}`,
    );
  }
  const held = rolesOfGroups(options.groupRoles, groupsOf(payload, options.groupsClaim));
  const jti = typeof payload.jti === 'string' ? payload.jti : undefined;
  return { ...held, sub: userNameOf(subject), jti, issuedAtMs: (payload.iat ?? 0) * 1000 };
}

/** Turns any error into ours. It may say what is wrong with the token, which is the sender's own. */
function toRefusal(thrown: unknown): ColonnadeError {
  if (thrown instanceof ColonnadeError) return thrown;
  if (thrown instanceof errors.JWTExpired) {
    return refuse(
      thrown.claim === 'iat' ? 'it was issued longer ago than OIDC_MAX_TOKEN_AGE_S' : 'it has expired',
    );
  }
  if (thrown instanceof errors.JWTClaimValidationFailed) return refuse(`wrong or missing "${thrown.claim}"`);
  if (thrown instanceof errors.JOSEAlgNotAllowed)
    return refuse('signed with an algorithm that is not allowed');
  if (thrown instanceof errors.JWKSNoMatchingKey) return refuse('signed with a key the issuer does not have');
  if (thrown instanceof errors.JWKSMultipleMatchingKeys) return refuse('its header does not say which key');
  if (thrown instanceof errors.JWSSignatureVerificationFailed) return refuse('its signature is wrong');
  if (thrown instanceof errors.JWKSTimeout || thrown instanceof errors.JWKSInvalid)
    return unavailable(thrown);
  if (thrown instanceof errors.JWTInvalid || thrown instanceof errors.JWSInvalid)
    return refuse('not well formed');
  if (thrown instanceof errors.JOSENotSupported) return refuse('it uses a JWT feature that is not supported');
  return unavailable(thrown);
}

function refuse(why: string): ColonnadeError {
  return new ColonnadeError('unauthorized', `the bearer token is refused: ${why}`);
}

type OidcSettings = {
  oidcIssuer: string | undefined;
  oidcAudience: string | undefined;
  oidcRolesFile: string | undefined;
  oidcAlgorithms: readonly string[];
  oidcSubClaim: string;
  oidcGroupsClaim: string;
  oidcMaxTokenAgeS: number;
};

/** The issuer of the settings, when there is one. @throws ColonnadeError `misconfigured` */
export function readOidc(config: OidcSettings): Oidc | undefined {
  const { oidcIssuer: issuer, oidcAudience: audience, oidcRolesFile: rolesFile } = config;
  if (issuer === undefined && audience === undefined && rolesFile === undefined) return undefined;
  if (issuer === undefined || audience === undefined || rolesFile === undefined) {
    const why = 'OIDC_ISSUER, OIDC_AUDIENCE and OIDC_ROLES_FILE are set together or not at all';
    throw new ColonnadeError('misconfigured', why);
  }
  return createOidc({
    issuer,
    audience,
    algorithms: config.oidcAlgorithms,
    groupRoles: readGroupRoles(rolesFile),

    subClaim: config.oidcSubClaim,
    groupsClaim: config.oidcGroupsClaim,
    maxAgeS: config.oidcMaxTokenAgeS,
  });
}
