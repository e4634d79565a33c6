// `deploy files` cannot ask an installation which secrets it uses, so the `secrets` folder keeps a list of them.
import { existsSync, globSync } from 'node:fs';
import { ColonnadeError, createBridgeKey, SEALED_ONLY_FILE, SEALED_ONLY_TEXT } from '@colonnade/contracts';
import { BRIDGE_KEY_FILE } from './bridge-keys.ts';
import { isCaFile } from './credentials.ts';
import { HEALTH_TOKEN_FILE } from './first-install.ts';
import type { Installation } from './installation.ts';
import { renewSecrets, requireRenewableSecrets } from './renew.ts';
import { findKeyId, hasRootKey, isRotationRequested } from './root-key/keys.ts';

/** Lists the file names, one per line. */
const USED_SECRETS_FILE = '.used';

/** Holds the ID of a new root key until a run has written files with it. */
export const UNUSED_KEY_ID_FILE = '.unused-root-key-id';

/** Whether `deploy files` has created the root key, but has not succeeded since. */
export const isRootKeyNotYetUsed = (site: Installation): boolean =>
  site.secrets.has(UNUSED_KEY_ID_FILE) &&
  site.secrets.get(UNUSED_KEY_ID_FILE) === findKeyId(site, 'root-key');

/**
 * @param wasWritten whether an earlier run wrote the target folder
 * @throws ColonnadeError `misconfigured` if the installation's root key is missing from the folder
 */
export function assertRootKeyNotLost(site: Installation, wasWritten: boolean): void {
  const { secrets } = site;
  // If the previous run already had an old key, a missing root key was lost rather than renamed for a rotation.
  const hadOldKey = secrets.find(USED_SECRETS_FILE)?.split('\n').includes('old-root-key.id');
  if (hasRootKey(site, 'root-key') || (isRotationRequested(site) && !hadOldKey)) return;
  if (!wasWritten && !secrets.has('redis-merger')) return;
  const key = site.config.root_key === undefined ? 'root-key' : 'root-key.age';
  const hasFolder = existsSync(secrets.path(''));
  const missing = hasFolder ? secrets.path(key) : `the folder ${secrets.path('')}`;
  const kind = hasFolder ? 'file' : 'folder';
  throw new ColonnadeError(
    'misconfigured',
    `nothing was written: ${missing} is missing, and a new root key could not decrypt any secret. Restore the ${kind}. For a new installation, start in an empty folder`,
  );
}

/**
 * Runs `generate`, which creates missing secrets.
 * @throws ColonnadeError `misconfigured` if that would replace a secret that was lost
 */
export function withLostSecretGuard<T>(site: Installation, renewed: readonly string[], generate: () => T): T {
  const { secrets, print } = site;
  const listSecrets = () => globSync('*', { cwd: secrets.path('') });
  const used = secrets.find(USED_SECRETS_FILE)?.split('\n');
  // Without this file, the mergers would start to accept plain requests.
  if (used?.includes(SEALED_ONLY_FILE)) secrets.get(SEALED_ONLY_FILE, () => SEALED_ONLY_TEXT);
  const before = listSecrets();
  requireRenewableSecrets(secrets, renewed, [...before, ...(used ?? [])]);
  const lost = (used ?? []).filter((name) => !before.includes(name) && !renewed.includes(name));
  renewSecrets(secrets, renewed);
  // Otherwise `generate` would continue without these optional files, and cut off sealed masters or Prometheus.
  if (lost.includes(BRIDGE_KEY_FILE)) secrets.get(BRIDGE_KEY_FILE, createBridgeKey);
  if (lost.includes(HEALTH_TOKEN_FILE)) secrets.get(HEALTH_TOKEN_FILE);
  const result = generate();
  const created = listSecrets().filter((name) => !before.includes(name));
  const replaced = created.filter(
    (name) => lost.includes(name) && (isCaFile(name) || !name.endsWith('.crt')),
  );
  if (replaced.length > 0) {
    for (const name of created) secrets.remove(name);
    throw new ColonnadeError(
      'misconfigured',
      `nothing was written: files that an earlier run used are missing in ${secrets.path('')}: ${replaced.join(', ')}. Restore them, or replace each with --renew NAME${renewed.length > 0 ? `. ${renewed.join(', ')}: already renewed` : ''}`,
    );
  }
  // This folder has no record of the secrets in use, as when `apply` created it.
  if (
    used === undefined &&
    before.includes('redis-merger') &&
    created.length > 0 &&
    !isRootKeyNotYetUsed(site)
  )
    print(
      `warning: these secrets are new: ${created.join(', ')}. If the installation already has its own, do not use these files`,
    );
  secrets.put(USED_SECRETS_FILE, listSecrets().join('\n'));
  return result;
}
