export { createKeySet, type KeySet, type KeySetOptions, type VerifyKey } from './key-set.ts';
export { checkPlatformTrust, createPlatformVerifier } from './platform.ts';
export { explainRefusal, isCompactToken } from './signed-token.ts';
export { createTaskView, type TaskView, type TaskViewOptions } from './task-view.ts';
export {
  createMasterVerifier,
  createWorkloadCheck,
  createWorkloadVerifier,
  looksLikeWorkloadToken,
  type MasterCredential,
  type VerifyKeys,
  type WorkloadIdentity,
} from './verify.ts';
