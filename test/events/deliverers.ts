import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { deriveExchangeUserKey } from '@colonnade/bus';
import { type ServiceProcess, type Stack, startService } from '@colonnade/embedded';
import { REPO_ROOT } from '@colonnade/test-support/repo-root';
import { connect, type NatsConnection, nkeyAuthenticator } from '@nats-io/transport-node';
import { resolveReleaseProgram } from '../faults/cluster/replicas.ts';

const getKeyFile = ({ dir }: Stack): string => path.join(dir, 'secrets', 'exchange-key');
const getExchangeUrl = ({ exchange }: Stack): string => exchange?.url ?? assert.fail('no exchange');

/** Adds a pillar-api to a stack. */
export function startDeliverer(stack: Stack, env: Record<string, string>): Promise<ServiceProcess> {
  return startService({
    name: 'pillar-api',
    main: resolveReleaseProgram(REPO_ROOT, 'pillar-api'),
    portVariable: 'HTTP_PORT',
    logFile: path.join(stack.dir, 'logs', `pillar-api-${crypto.randomUUID()}.log`),
    env: {
      NATS_URL: stack.nats.url,
      NATS_NKEY_SEED_FILE: stack.secrets.busNkeyFiles['pillar-api'],
      STORE_PATH: stack.storePath,
      HTTP_HOST: '127.0.0.1',
      EXCHANGE_URL: getExchangeUrl(stack),
      EXCHANGE_KEY_FILE: getKeyFile(stack),
      METRICS_ANONYMOUS: 'true',
      ...env,
    },
  });
}

/** Connects to the account that holds the inboxes, as pillar-api does. */
export async function connectToInboxes(stack: Stack): Promise<NatsConnection> {
  const key = (await readFile(getKeyFile(stack), 'utf8')).trim();
  const authenticator = nkeyAuthenticator(deriveExchangeUserKey(key, 'EXCHANGE').getSeed());
  return await connect({ servers: getExchangeUrl(stack), authenticator });
}

/** Adds up the series of a process that start with `colonnade_api_` and then `prefix`. */
export async function sumSeries({ url }: ServiceProcess, prefix: string): Promise<number> {
  const lines = (await (await fetch(`${url}/metrics`)).text()).split('\n');
  const series = lines.filter((line) => line.startsWith(`colonnade_api_${prefix}`));
  return series.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}
