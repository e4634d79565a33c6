import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { startService } from '@colonnade/embedded';
import type { Installation } from '../installation.ts';
import { openRootKeys } from '../root-key/keys.ts';
import { openSecrets } from '../secrets.ts';
import { ESTATE } from './manifest.ts';

const LIMIT_MS = 60_000;
/** pillar-api allows only few requests without a valid token. */
const PAUSE_MS = 1000;

/**
 * Signs in to a restored copy as an operator would who has only the root key: with a new admin token. It starts
 * crypto-kms and pillar-api on the loopback address, without an exchange, so that no event leaves the machine.
 * @param work has the restored estate
 * @throws Error if a service does not start, or refuses the token
 */
export async function proveSignIn(
  site: Installation,
  work: string,
  nats: { url: string; seed: string },
): Promise<void> {
  const secrets = openSecrets(path.join(work, 'secrets'), true);
  secrets.put('nats.nk', nats.seed);
  const token = secrets.adminToken();
  const common = {
    NATS_URL: nats.url,
    NATS_NKEY_SEED_FILE: secrets.path('nats.nk'),
    BOOTSTRAP_TOKEN_FILE: secrets.path('admin-token'),
  };
  const { key, oldKey } = openRootKeys(site);
  const kmsState = path.join(work, 'crypto-kms');
  await mkdir(kmsState, { mode: 0o700 });
  await using _kms = await startService({
    name: 'crypto-kms',
    portVariable: 'OPS_PORT',
    logFile: path.join(work, 'crypto-kms.log'),
    env: {
      ...common,
      KMS_STATE: 'stream',
      KMS_STATE_DIR: kmsState,
      // Not as files beside the estate.
      KMS_ROOT_KEY_B64: key,
      ...(oldKey !== undefined && { OLD_KEY: oldKey, KMS_OLD_ROOT_KEY_COMMAND: 'echo "$OLD_KEY"' }),
    },
  });
  await using api = await startService({
    name: 'pillar-api',
    portVariable: 'HTTP_PORT',
    logFile: path.join(work, 'pillar-api.log'),
    env: { ...common, HTTP_HOST: '127.0.0.1', STORE_PATH: path.join(work, ESTATE) },
  });
  for (const end = Date.now() + LIMIT_MS; ; await sleep(PAUSE_MS, undefined, { signal: site.signal })) {
    const answer = await fetch(`${api.url}/tokens`, { headers: { authorization: `Bearer ${token}` } });
    const text = await answer.text();
    if (answer.ok) return;
    if (Date.now() > end) throw new Error(`pillar-api refuses a new admin token: ${text}`);
  }
}
