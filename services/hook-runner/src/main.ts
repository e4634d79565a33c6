import { runService } from '@colonnade/service-kit';
import { hookRunnerSettings, readHookRunnerConfig } from './config.ts';
import { createHookRunner } from './service.ts';

void runService({
  name: 'hook-runner',
  settings: hookRunnerSettings,
  start: async (env, logger) => createHookRunner(readHookRunnerConfig(env), { logger, env }),
});
