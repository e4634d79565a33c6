export { ISSUER_TIMEOUT_MS, sanitizeIssuerText } from './issuer-fetch.ts';
export {
  findIssuerProblem,
  type IssuerProblems,
  listRemoteIssuers,
  withIssuerVitals,
} from './issuer-health.ts';
export {
  OIDC_ALGORITHMS,
  type TokenErrorWording,
  tokenRejectedError,
  verifyIssuerToken,
} from './issuer-token.ts';
export { buildKeySignInRule, createKeyProofToken, derivePublicKey } from './key-proof.ts';
export {
  createKmsPublicKeyCache,
  type KmsPublicKeyCache,
  type KmsPublicKeyCacheOptions,
  type VerifyKey,
} from './kms-public-key-cache.ts';
export { createLiveTaskCache, type LiveTaskCache, type LiveTaskCacheOptions } from './live-task-cache.ts';
export { EXACT_EXPIRY_CLAIMS, TOKEN_EXTENSION_S } from './migrations.ts';
export { createIssuerKeyProvider, fetchOidcDiscovery } from './oidc-discovery.ts';
export { type GrantedRoles, mapClaimsToRoles, readGroupRoles, splitRolesByScope } from './oidc-roles.ts';
export { requireUserName, toUserName } from './oidc-user.ts';
export { checkPlatformTrustSettings, createPlatformTokenVerifier } from './platform.ts';
export {
  CI_USER_PREFIX,
  createSignInVerifier,
  isBootstrapRetired,
  type LoggedClaims,
  PersonWithoutRole,
  ROOT_KEY_SUB,
  readSignInSettings,
  type SignInTokens,
  type SignInVerifier,
  signInNotConfiguredError,
} from './sign-in.ts';
export { isCompactToken, toTokenError } from './signed-token.ts';
export {
  API_TOKEN_NAME_PREFIX,
  checkTokenNameAndLifetime,
  getKmsRightsForRoles,
  getKmsTeamRoles,
  getMaxTokenLifetimeS,
  getRevealScopes,
  isKnownToKms,
} from './token-rules.ts';
export {
  createMasterVerifier,
  createWorkloadVerifier,
  createWorkloadVerifierReturningKey,
  looksLikeWorkloadToken,
  type VerifiedMasterCredential,
  type VerifyKeyProvider,
  type WorkloadIdentity,
} from './verify.ts';
