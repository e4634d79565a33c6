import { runService } from '@colonnade/service-kit';
import { readPillarApiConfig, settings } from './config.ts';
import { createPillarApi } from './service.ts';

void runService({
  name: 'pillar-api',
  settings,
  start: (env, logger, stopping) => createPillarApi(readPillarApiConfig(env), logger, stopping),
});
