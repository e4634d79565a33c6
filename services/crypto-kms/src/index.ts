export { type KmsConfig, kmsSettings, readKmsConfig } from './config.ts';
export { createKms, type RunningKms } from './service.ts';
