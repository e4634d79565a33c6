// `deploy files` cannot ask an installation which secrets it uses, so the `secrets` folder keeps a list of them.
import { globSync } from 'node:fs';
import { ColonnadeError, createBridgeKey } from '@colonnade/contracts';
import { BRIDGE_KEY } from './bridge-keys.ts';
import { isAuthority } from './credentials.ts';
import type { Installation } from './installation.ts';
import { renewSecrets, requireRenewable } from './renew.ts';
import { hasRootKey, isRotationRequested } from './root-key/keys.ts';

/** Lists the file names, one per line. */
const LIST = '.used';

/**
 * @param wasWritten whether an earlier run wrote the target folder
 * @throws ColonnadeError `misconfigured` if the installation's root key is missing from the folder
 */
export function requireKeptRootKey(site: Installation, wasWritten: boolean): void {
  const { secrets } = site;
  // If the previous run already had an old key, a missing root key was lost rather than renamed for a rotation.
  const hadOldKey = secrets.find(LIST)?.split('\n').includes('old-root-key.id');
  if (hasRootKey(site, 'root-key') || (isRotationRequested(site) && !hadOldKey)) return;
  if (!wasWritten && !secrets.has('redis-merger')) return;
  throw new ColonnadeError(
    'misconfigured',
    `nothing was written: ${secrets.path('root-key')} is missing, and a new key could not decrypt any secret. Restore the file. For a new installation, start in an empty folder`,
  );
}

/**
 * Runs `make`, which creates missing secrets.
 * @throws ColonnadeError `misconfigured` if that would replace a secret that was lost
 */
export function withKeptSecrets<T>(
  { secrets, say }: Installation,
  renewed: readonly string[],
  make: () => T,
): T {
  const list = () => globSync('*', { cwd: secrets.path('') });
  const used = secrets.find(LIST)?.split('\n');
  const before = list();
  requireRenewable(secrets, renewed, [...before, ...(used ?? [])]);
  const lost = (used ?? []).filter((name) => !before.includes(name) && !renewed.includes(name));
  renewSecrets(secrets, renewed);
  // Otherwise `make` would continue without this optional file, and cut off every sealed master.
  if (lost.includes(BRIDGE_KEY)) secrets.get(BRIDGE_KEY, createBridgeKey);
  const made = make();
  const created = list().filter((name) => !before.includes(name));
  const replaced = created.filter(
    (name) => lost.includes(name) && (isAuthority(name) || !name.endsWith('.crt')),
  );
  if (replaced.length > 0) {
    for (const name of created) secrets.remove(name);
    throw new ColonnadeError(
      'misconfigured',
      `nothing was written: files that an earlier run used are missing in ${secrets.path('')}: ${replaced.join(', ')}. Restore them, or replace each with --renew NAME${renewed.length > 0 ? `. ${renewed.join(', ')}: already renewed` : ''}`,
    );
  }
  // This folder was created by an earlier release or by `apply`.
  if (used === undefined && before.includes('redis-merger') && created.length > 0)
    say(
      `warning: these secrets are new: ${created.join(', ')}. If the installation already has its own, do not use these files`,
    );
  secrets.put(LIST, list().join('\n'));
  return made;
}
