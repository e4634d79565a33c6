export { ISSUER_TIMEOUT_MS, sanitizeIssuerText } from './issuer-fetch.ts';
export { findIssuerProblem, type IssuerProblems, listIssuers, withIssuerVitals } from './issuer-health.ts';
export { OIDC_ALGORITHMS, type TokenWording, tokenRejectedError, verifyIssuerToken } from './issuer-token.ts';
export { buildKeySignInRule, createKeyProof, derivePublicKey } from './key-proof.ts';
export { createKeySet, type KeySet, type KeySetOptions, type VerifyKey } from './key-set.ts';
export { createIssuerKeys, fetchOidcDiscovery } from './oidc-discovery.ts';
export { type GrantedRoles, mapClaimsToRoles, readGroupRoles } from './oidc-roles.ts';
export { requireUserName, toUserName } from './oidc-user.ts';
export { checkPlatformTrust, createPlatformVerifier } from './platform.ts';
export {
  CI_PREFIX,
  createSignInCheck,
  isBootstrapRetired,
  type LoggedClaims,
  ROOT_KEY_SUB,
  readSignInSettings,
  type SignInCheck,
  type SignInProof,
  signInNotConfiguredError,
} from './sign-in.ts';
export { isCompactToken, toTokenError } from './signed-token.ts';
export { createTaskView, type TaskView, type TaskViewOptions } from './task-view.ts';
export {
  API_TOKEN_PREFIX,
  checkNewToken,
  getMaxTokenLifetimeS,
  getReaderRights,
  getRevealScopes,
} from './token-rules.ts';
export {
  createMasterVerifier,
  createWorkloadCheck,
  createWorkloadVerifier,
  looksLikeWorkloadToken,
  type MasterCredential,
  type VerifyKeys,
  type WorkloadIdentity,
} from './verify.ts';
