// The root keys in the folder `secrets`. Each is a plain file NAME, or the protected files NAME.age, NAME.id and more.
import { ColonnadeError } from '@colonnade/contracts';
import { type Installation, isRetiring } from '../installation.ts';
import { digest, messageOf } from '../text.ts';
import { decryptWithRecovery, runProtector } from './programs.ts';

/** The second is there only during a change of the root key. */
export const ROOT_KEYS = ['root-key', 'old-root-key'] as const;
export type RootKeyName = (typeof ROOT_KEYS)[number];

/** The endings of the protected files that hosts can hold. `pub` verifies a sign-in with the key. */
export const ENDINGS = ['age', 'wrapped', 'id', 'pub'] as const;

/** The endings of the files that this description needs of a protected key. */
export function endingsOf(site: Installation, name: RootKeyName): string[] {
  const isNeeded = {
    age: true,
    id: true,
    wrapped: !site.description.root_key?.tpm,
    pub: name === 'root-key' && isRetiring(site),
  };
  return ENDINGS.filter((ending) => isNeeded[ending]);
}

/** Whether a file of `secrets` belongs to a root key, in either form. */
export const isOfRootKey = (file: string): boolean => /^(?:old-)?root-key(?:\.|$)/u.test(file);

/** Whether the installation has this key, in any form. */
export const hasRootKey = ({ secrets, openedKeys }: Installation, name: RootKeyName): boolean =>
  openedKeys.has(name) || [name, `${name}.age`, `${name}.id`].some(secrets.has);

/** The keys that crypto-kms gets. */
export const rootKeysInUse = (site: Installation): RootKeyName[] =>
  ROOT_KEYS.filter((name) => name === 'root-key' || hasRootKey(site, name));

/** Whether the operator has renamed the protected root key, so that this run makes the next one. */
export const isNewKeyAsked = (site: Installation): boolean =>
  site.recoveryKey !== undefined && !hasRootKey(site, 'root-key') && hasRootKey(site, 'old-root-key');

/**
 * The digest by which hosts and backups name a key. It needs no protector.
 * @throws ColonnadeError `misconfigured` if the files of that name are of two keys
 */
export function findKeyId({ secrets, openedKeys }: Installation, name: RootKeyName): string | undefined {
  const keys = [secrets.find(name), openedKeys.get(name)].filter((key) => key !== undefined);
  const [id, other] = new Set([secrets.find(`${name}.id`) ?? [], keys.map(digest)].flat());
  if (other === undefined) return id;
  throw new ColonnadeError(
    'misconfigured',
    `the files ${secrets.path(name)}* are of two different keys: move those of the wrong key away. docs/security/root-key.md says how to change the key`,
  );
}

/** The digests of the root key and of the old one, where they are known. @throws as `findKeyId` */
export const keyIdsOf = (site: Installation): string[] =>
  ROOT_KEYS.flatMap((name) => findKeyId(site, name) ?? []);

/** The digest of the root key. @throws as `findKeyId` and `Secrets.rootKey` */
export const rootKeyIdOf = (site: Installation): string =>
  findKeyId(site, 'root-key') ?? digest(site.secrets.rootKey());

/**
 * The key as base64: from its plain file, with the recovery key, or through `unwrap`. It stays in memory.
 * @returns undefined if the installation has no such key
 * @throws ColonnadeError `misconfigured`
 */
export function openRootKey(site: Installation, name: RootKeyName): string | undefined {
  if (!hasRootKey(site, name)) return undefined;
  const key = site.openedKeys.get(name) ?? site.secrets.find(name) ?? unprotect(site, name);
  site.openedKeys.set(name, key);
  findKeyId(site, name);
  return key;
}

/** Both keys for a trial restore. @throws as `openRootKey` and `Secrets.rootKey` */
export const openRootKeys = (site: Installation) => ({
  key: openRootKey(site, 'root-key') ?? site.secrets.rootKey(),
  oldKey: openRootKey(site, 'old-root-key'),
});

function unprotect(site: Installation, name: RootKeyName): string {
  const { secrets, recoveryKey, description } = site;
  const [age, wrapped] = [`${name}.age`, `${name}.wrapped`];
  if (recoveryKey !== undefined && secrets.has(age))
    return decryptWithRecovery(recoveryKey, secrets.get(age), secrets.path(age));
  const refuse = (why: string) => new ColonnadeError('misconfigured', why);
  if (recoveryKey !== undefined)
    throw refuse(`${secrets.path(age)} is missing: copy it from a backup, or run "colonnade deploy recover"`);
  if (description.root_key?.unwrap === undefined || !secrets.has(wrapped))
    throw refuse(`${secrets.path(name)} is protected: add --recovery-key FILE`);
  try {
    return String(runProtector(site, 'unwrap', Buffer.from(secrets.get(wrapped), 'base64'))).trim();
  } catch (thrown) {
    throw refuse(`${messageOf(thrown)}. If this machine cannot unwrap, add --recovery-key FILE`);
  }
}
