// Requests a sample minion's pillar over Redis, as its Salt master would, so that the tour needs no Salt.
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { connectBridge, loadSecrets, type MasterCredentials } from '@colonnade/embedded';
import { stringifyOrdered, type Value } from '@colonnade/value';
import { getErrorMessage } from './run-steps.ts';

const USAGE = "usage, in the tour's folder: ask-pillar MINION [--pillarenv ENVS] [--repeat]";
const PAUSE_MS = 20;

async function main(): Promise<void> {
  const { values, positionals } = parseArgs({
    options: { pillarenv: { type: 'string', default: 'auto' }, repeat: { type: 'boolean' } },
    allowPositionals: true,
  });
  const [minionId] = positionals;
  if (minionId === undefined) throw new Error(USAGE);
  await using bridge = await connectAsMaster('data');
  const requestPillar = async (): Promise<string> => {
    const reply = await bridge.requestPillar({ minionId, pillarenv: values.pillarenv });
    if (!reply.ok) throw new Error(`${reply.error.code}: ${reply.error.message}`);
    return Object.entries(reply.pillar as Record<string, Value>)
      .map(([name, value]) => `${name.padEnd(19)} ${stringifyOrdered(value)}`)
      .join('\n');
  };
  if (values.repeat) await repeat(requestPillar);
  else console.log(await requestPillar());
}

async function connectAsMaster(dataDir: string) {
  const secrets = path.join(dataDir, 'secrets');
  const saved = await readFile(path.join(secrets, 'masters/salt-east.json'), 'utf8');
  const { master, token, redisUser, redisPassword } = JSON.parse(saved) as MasterCredentials;
  const { bridgeKey } = await loadSecrets(secrets, path.join(dataDir, 'kms/keyring'));
  return connectBridge({
    host: '127.0.0.1',
    port: Number(await readFile(path.join(dataDir, 'redis-port'), 'utf8')),
    username: redisUser,
    password: redisPassword,
    master,
    token,
    bridgeKey: bridgeKey?.publicKey,
  });
}

/** Asks until a signal arrives, and once more afterward. @throws Error if a request fails or the pillar changes */
async function repeat(requestPillar: () => Promise<string>): Promise<void> {
  let isStopping = false;
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => (isStopping = true));
  const first = await requestPillar();
  console.log('requesting the pillar until stopped');
  let count = 1;
  for (let isLast = false; !isLast; count += 1) {
    await delay(PAUSE_MS);
    isLast = isStopping;
    if ((await requestPillar()) !== first) throw new Error(`the pillar changed after ${count} requests`);
  }
  console.log(`all ${count} requests returned the same pillar`);
}

await main().catch((error: unknown) => {
  console.error(`ask-pillar: ${getErrorMessage(error)}`);
  process.exitCode = 1;
});
