export { type ApiClient, type ApiClientResponse, createApiClient } from '@colonnade/api-client';
export {
  type BridgeClient,
  type BridgeClientOptions,
  connectBridge,
  type RequestPillar,
} from './bridge-client.ts';
export { createConsoleSignInLink } from './console-link.ts';
export { keepRunning } from './keep-running.ts';
export { lockFolder } from './lock-folder.ts';
export { sampleCollections, sampleMasters, sampleMinions, samplePillars } from './sample/estate.ts';
export {
  createMasterRedisUser,
  loadSample,
  type MasterCredentials,
  registerMaster,
  registerOrRenewMaster,
} from './sample/load.ts';
export { type InstallationSecrets, loadSecrets } from './secrets.ts';
export {
  type ServiceOptions,
  type ServiceProcess,
  startService,
} from './service-process.ts';
export { SETTING_NAMES } from './setting-names.generated.ts';
export { type ServiceLaunchContext, type Stack, type StackOptions, startStack } from './stack.ts';
