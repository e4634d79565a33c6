export { ISSUER_TIMEOUT_MS, quoteIssuer } from './issuer-fetch.ts';
export { OIDC_ALGORITHMS, refuseToken, type TokenWording, verifyIssuerToken } from './issuer-token.ts';
export { findIssuerFault, type IssuerFaults, issuersOf, withIssuerVitals } from './issuer-watch.ts';
export { proveKey, publicKeyOf, ruleOfKey } from './key-proof.ts';
export { createKeySet, type KeySet, type KeySetOptions, type VerifyKey } from './key-set.ts';
export { createIssuerKeys, readDiscovery } from './oidc-discovery.ts';
export { type HeldRoles, readGroupRoles, rolesOfClaims } from './oidc-roles.ts';
export { userNameIn, userNameOf } from './oidc-user.ts';
export { checkPlatformTrust, createPlatformVerifier } from './platform.ts';
export {
  CI_PREFIX,
  createSignInCheck,
  isBootstrapRetired,
  notSetUp,
  ROOT_KEY_SUB,
  readSignInSettings,
  type SeenClaims,
  type SignInCheck,
  type SignInProof,
} from './sign-in.ts';
export { explainRefusal, isCompactToken } from './signed-token.ts';
export { createTaskView, type TaskView, type TaskViewOptions } from './task-view.ts';
export {
  API_TOKEN_PREFIX,
  checkNewToken,
  longestTokenLifeS,
  readerRights,
  revealScopes,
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
