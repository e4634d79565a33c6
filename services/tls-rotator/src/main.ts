import { runService } from '@colonnade/service-kit';
import { readTlsRotatorConfig, tlsRotatorSettings } from './config.ts';
import { createTlsRotator } from './service.ts';

void runService({
  name: 'tls-rotator',
  settings: tlsRotatorSettings,
  start: async (env, logger) => createTlsRotator(readTlsRotatorConfig(env), { logger }),
});
