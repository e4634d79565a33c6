import {
  ColonnadeError,
  type GroupRole,
  isHttpsOrLoopbackUrl,
  type SignInIdentity,
  type SignInSettings,
  zWorkload,
} from '@colonnade/contracts';
import {
  createIssuerKeyProvider,
  type GrantedRoles,
  mapClaimsToRoles,
  readGroupRoles,
  requireUserName,
  type TokenErrorWording,
  tokenRejectedError,
  toUserName,
  verifyIssuerToken,
} from '@colonnade/identity';

export type OidcOptions = {
  issuer: string;
  audience: string;
  algorithms: readonly string[];
  subClaim: string;
  /** The claim that names people who sign in, if they use the same issuer. */
  nameClaim: string | undefined;
  groupsClaim: string;
  groupRoles: readonly GroupRole[];
  /**
   * Tokens older than this are refused regardless of `exp`. This also limits how long a token revoked at the issuer
   * keeps working.
   */
  maxAgeS: number;
};

/** The user that an issuer's token identifies. */
export type OidcIdentity = GrantedRoles & {
  sub: string;
  account: SignInIdentity;
  /** The name that this user signs in with, if the token says. It is unverified, so use it only to refuse. */
  signInName: string | undefined;
  jti: string | undefined;
  issuedAtMs: number;
};

export type OidcVerifier = {
  groupRoles: readonly GroupRole[];
  /** @throws ColonnadeError `unauthorized` | `unavailable` if the issuer's keys cannot be fetched */
  verify(token: string, nowMs: number): Promise<OidcIdentity>;
};

const TOKEN_WORDING: TokenErrorWording = {
  subject: 'the bearer token',
  maxAge: 'OIDC_MAX_TOKEN_AGE_S',
  fewerGroups:
    'Use app roles (OIDC_GROUPS_CLAIM=roles), or let the issuer send only groups assigned to the application',
};

/** Checks only the shape of the token. `verify` decides whether it is valid. */
export function looksLikeJwt(token: string): boolean {
  return /^[\w-]+\.[\w-]+\.[\w-]*$/u.test(token);
}

/**
 * Creates a verifier for the bearer tokens of one OpenID Connect issuer.
 * @throws ColonnadeError `misconfigured`
 */
function createOidcVerifier(options: OidcOptions): OidcVerifier {
  if (!isHttpsOrLoopbackUrl(options.issuer)) {
    throw new ColonnadeError('misconfigured', 'OIDC_ISSUER: must be https, or http on localhost');
  }
  const keys = createIssuerKeyProvider(options.issuer);
  const rules = {
    issuer: options.issuer,
    audience: options.audience,
    algorithms: [...options.algorithms],
    requiredClaims: ['iat', options.subClaim],
    maxTokenAge: options.maxAgeS,
  };
  return {
    groupRoles: options.groupRoles,
    async verify(token, nowMs) {
      const claims = await verifyIssuerToken(
        token,
        keys,
        { ...rules, currentDate: new Date(nowMs) },
        TOKEN_WORDING,
      );
      // A workload can ask for the plain type JWT, so the header doesn't tell its token from a user's.
      if (zWorkload.safeParse(claims.colonnade).success)
        throw tokenRejectedError(TOKEN_WORDING, 'it belongs to a workload');
      const sub = requireUserName(claims, options.subClaim, TOKEN_WORDING);
      const subject = typeof claims.sub === 'string' && claims.sub !== '' ? claims.sub : sub;
      const name = options.nameClaim === undefined ? undefined : claims[options.nameClaim];
      return {
        sub,
        signInName: typeof name === 'string' ? toUserName(name) : undefined,
        account: { kind: 'person', issuer: options.issuer, subject },
        ...mapClaimsToRoles(options.groupRoles, claims, options.groupsClaim, TOKEN_WORDING),
        jti: typeof claims.jti === 'string' ? claims.jti : undefined,
        issuedAtMs: (claims.iat ?? 0) * 1000,
      };
    },
  };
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

/**
 * Returns a verifier for the configured issuer, or undefined if there is none.
 * @throws ColonnadeError `misconfigured`
 */
export function loadOidcVerifier(
  config: OidcSettings,
  signIn: Pick<SignInSettings, 'people' | 'teams'> | undefined,
): OidcVerifier | undefined {
  const { oidcIssuer: issuer, oidcAudience: audience, oidcRolesFile: rolesFile } = config;
  if (issuer === undefined && audience === undefined && rolesFile === undefined) return undefined;
  if (issuer === undefined || audience === undefined || rolesFile === undefined) {
    const message = 'OIDC_ISSUER, OIDC_AUDIENCE and OIDC_ROLES_FILE must be set together or not at all';
    throw new ColonnadeError('misconfigured', message);
  }
  return createOidcVerifier({
    issuer,
    audience,
    algorithms: config.oidcAlgorithms,
    groupRoles: readGroupRoles(rolesFile, signIn?.teams),
    subClaim: config.oidcSubClaim,
    nameClaim: signIn?.people?.issuer === issuer ? signIn.people.name_claim : undefined,
    groupsClaim: config.oidcGroupsClaim,
    maxAgeS: config.oidcMaxTokenAgeS,
  });
}
