import assert from 'node:assert/strict';
import { appendFileSync } from 'node:fs';
import type { startService } from '@colonnade/embedded';
import { createLogger } from '@colonnade/service-kit';
import { readKmsConfig } from '../../crypto-kms/src/config.ts';
import { createKms } from '../../crypto-kms/src/service.ts';
import { readPillarApiConfig } from '../src/config.ts';
import { createPillarApi } from '../src/service.ts';

const failWithoutProcess = (): never =>
  assert.fail('this test needs real processes, so remove `start: inProcess`');

/** Starts pillar-api or crypto-kms inside the test's process, which is cheaper. They can't be killed or restarted. */
export const inProcess: typeof startService = async ({ name, logFile, ...options }) => {
  const env: Record<string, string | undefined> = { ...options.env, [options.portVariable]: '0' };
  const destination = { write: (line: string) => appendFileSync(logFile, line) };
  const logger = createLogger({
    service: name,
    level: env.LOG_LEVEL === 'warn' ? 'warn' : 'debug',
    destination,
  });
  const running =
    name === 'pillar-api'
      ? await createPillarApi(readPillarApiConfig(env), logger)
      : await createKms(readKmsConfig(env), { logger });
  return {
    name,
    logFile,
    url: String(running.announce?.url),
    get pid() {
      return failWithoutProcess();
    },
    kill: failWithoutProcess,
    restart: failWithoutProcess,
    waitForUnexpectedExit: failWithoutProcess,
    [Symbol.asyncDispose]: () => running[Symbol.asyncDispose](),
  };
};
