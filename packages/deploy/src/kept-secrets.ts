// `deploy files` cannot ask an installation what it holds, so the folder `secrets` remembers what it has had.
import { globSync } from 'node:fs';
import { ColonnadeError, createBridgeKey } from '@colonnade/contracts';
import { BRIDGE_KEY } from './bridge-keys.ts';
import { isAuthority } from './credentials.ts';
import type { Installation } from './installation.ts';
import { renewSecrets, requireRenewable } from './renew.ts';
import { hasRootKey, isNewKeyAsked } from './root-key/keys.ts';

/** The names of the files, one in each line. */
const LIST = '.used';

/**
 * @param wasWritten whether the target folder is from an earlier run
 * @throws ColonnadeError `misconfigured` if an installation had a root key, and the folder has lost it
 */
export function requireKeptRootKey(site: Installation, wasWritten: boolean): void {
  const { secrets } = site;
  // If the last run had an old key already, the root key was lost, not renamed.
  const hadOldKey = secrets.find(LIST)?.split('\n').includes('old-root-key.id');
  if (hasRootKey(site, 'root-key') || (isNewKeyAsked(site) && !hadOldKey)) return;
  if (!wasWritten && !secrets.has('redis-merger')) return;
  throw new ColonnadeError(
    'misconfigured',
    `nothing was written: ${secrets.path('root-key')} is missing, and a new one would open no secret. Bring the file. For a new installation, begin in an empty folder`,
  );
}

/** Runs `make`, which creates missing secrets. @throws ColonnadeError `misconfigured` if it had to replace a lost one */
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
  // `make` would go on without this optional file, and cut off every sealed master.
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
      `nothing was written: files that an earlier run used are missing in ${secrets.path('')}: ${replaced.join(', ')}. Bring them, or replace each with --renew NAME${renewed.length > 0 ? `. ${renewed.join(', ')}: made anew already` : ''}`,
    );
  }
  // An earlier release, or `apply`, has made this folder.
  if (used === undefined && before.includes('redis-merger') && created.length > 0)
    say(
      `warning: these secrets are new: ${created.join(', ')}. If the installation has earlier ones, do not use these files`,
    );
  secrets.put(LIST, list().join('\n'));
  return made;
}
