import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { startService } from '@colonnade/embedded';
import { derivePublicKey } from '@colonnade/identity';
import { type Installation, isBootstrapTokenRetired } from '../installation.ts';
import { signInWithRootKey } from '../key-sign-ins.ts';
import { tryUntilTimeout } from '../retry.ts';
import { loadRootKeys } from '../root-key/keys.ts';
import { openSecrets } from '../secrets.ts';
import { callApi } from '../servers/http.ts';
import { ESTATE_FILE } from './manifest.ts';
import { listBackupRankChanges } from './rank-changes.ts';

const TIMEOUT_MS = 60_000;
/** pillar-api rate-limits requests that have no valid token. */
const RETRY_DELAY_MS = 1000;

/**
 * Signs in to a restored copy the way an operator with only the root key would: with a new admin token, or with the key
 * itself if the bootstrap token is retired. Starts crypto-kms and pillar-api on the loopback address and without an
 * exchange, so that no event leaves the machine.
 * @param workDir the folder with the restored estate
 * @throws Error if a service does not start or rejects the token
 */
export async function verifySignInToRestoredCopy(
  site: Installation,
  workDir: string,
  nats: { url: string; seed: string },
): Promise<void> {
  const secrets = openSecrets(path.join(workDir, 'secrets'), true);
  secrets.put('nats.nk', nats.seed);
  const { key, oldKey } = loadRootKeys(site);
  const root_public_key = derivePublicKey(Buffer.from(key, 'base64'));
  secrets.put('sign-in', JSON.stringify({ url: site.url, ...site.config.sign_in, root_public_key }));
  const bootstrapToken = isBootstrapTokenRetired(site) ? undefined : secrets.adminToken();
  const commonEnv = {
    NATS_URL: nats.url,
    NATS_NKEY_SEED_FILE: secrets.path('nats.nk'),
    ...(bootstrapToken === undefined
      ? { SIGN_IN_FILE: secrets.path('sign-in') }
      : { BOOTSTRAP_TOKEN_FILE: secrets.path('admin-token') }),
  };
  const kmsState = path.join(workDir, 'crypto-kms');
  await mkdir(kmsState, { mode: 0o700 });
  await using _kms = await startService({
    name: 'crypto-kms',
    portVariable: 'OPS_PORT',
    logFile: path.join(workDir, 'crypto-kms.log'),
    env: {
      ...commonEnv,
      KMS_STATE: 'stream',
      KMS_STATE_DIR: kmsState,
      // Pass the keys in the environment, so that they are not written to disk next to the estate.
      KMS_ROOT_KEY_B64: key,
      ...(oldKey !== undefined && { OLD_KEY: oldKey, KMS_OLD_ROOT_KEY_COMMAND: 'echo "$OLD_KEY"' }),
    },
  });
  await using api = await startService({
    name: 'pillar-api',
    portVariable: 'HTTP_PORT',
    logFile: path.join(workDir, 'pillar-api.log'),
    env: {
      ...commonEnv,
      HTTP_HOST: '127.0.0.1',
      STORE_PATH: path.join(workDir, ESTATE_FILE),
      ...((await listBackupRankChanges(workDir)).length > 0 && { STORE_RESTORED: 'true' }),
    },
  });
  const useToken = async (): Promise<void> => {
    const token = bootstrapToken ?? (await signInWithRootKey(site, api.url)).token;
    await callApi({ ...site, apiToken: token }, `${api.url}/tokens`);
  };
  const failure = await tryUntilTimeout(site, TIMEOUT_MS, useToken, RETRY_DELAY_MS);
  if (failure !== undefined) throw new Error(`pillar-api refuses a new admin token: ${failure}`);
}
