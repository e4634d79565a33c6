import { runService } from '@colonnade/service-kit';
import { kmsSettings, readKmsConfig } from './config.ts';
import { createKms } from './service.ts';

void runService({
  name: 'crypto-kms',
  settings: kmsSettings,
  start: async (env, logger) => createKms(readKmsConfig(env), { logger }),
});
