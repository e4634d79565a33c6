import { runService } from '@colonnade/service-kit';
import { mergerSettings, readMergerConfig } from './config.ts';
import { createMerger } from './service.ts';

void runService({
  name: 'pillar-merger',
  settings: mergerSettings,
  start: async (env, logger) => createMerger(readMergerConfig(env), { logger }),
});
