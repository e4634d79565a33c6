export { type ApiAnswer, type ApiClient, createApiClient } from '@colonnade/api-client';
export {
  type AskBridge,
  type BridgeClient,
  type BridgeClientOptions,
  connectBridge,
} from './bridge-client.ts';
export { createConsoleLink } from './console-link.ts';
export { keepRunning } from './keep-running.ts';
export {
  admitMaster,
  loadSample,
  type MasterCredentials,
  registerMaster,
  registerOrRenew,
} from './sample/load.ts';
export { type InstallationSecrets, loadSecrets } from './secrets.ts';
export {
  type ServiceOptions,
  type ServiceProcess,
  startService,
} from './service-process.ts';
export { SETTING_NAMES } from './setting-names.generated.ts';
export { type LaunchedService, type Stack, type StackOptions, startStack } from './stack.ts';
