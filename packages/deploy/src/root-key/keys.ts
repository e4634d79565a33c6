// The root keys in the `secrets` folder. Each is either a plain file NAME, or a set of protected files such as NAME.age
// and NAME.id.
import { ColonnadeError } from '@colonnade/contracts';
import { type Installation, isBootstrapTokenRetired } from '../installation.ts';
import { formatRecoverHint } from '../secrets.ts';
import { computeDigest, getErrorMessage } from '../text.ts';
import { decryptWithRecovery, runRootKeyScript, runWrapOrUnwrapCommand } from './programs.ts';

/** The old key exists only during a rotation. */
export const ROOT_KEY_NAMES = ['root-key', 'old-root-key'] as const;
export type RootKeyName = (typeof ROOT_KEY_NAMES)[number];

/** The extensions of the protected files that hosts can hold. `pub` verifies sign-ins made with the key. */
export const PROTECTED_KEY_EXTENSIONS = ['age', 'wrapped', 'id', 'pub'] as const;

/** The extensions of the protected files that this installation needs for a key. */
export function listRequiredKeyExtensions(site: Installation, name: RootKeyName): string[] {
  const isNeeded = {
    age: true,
    id: true,
    wrapped: !site.config.root_key?.tpm,
    pub: name === 'root-key' && isBootstrapTokenRetired(site),
  };
  return PROTECTED_KEY_EXTENSIONS.filter((extension) => isNeeded[extension]);
}

/** Whether a file of `secrets` belongs to a root key, in either form. */
export const isRootKeyFile = (file: string): boolean => /^(?:old-)?root-key(?:\.|$)/u.test(file);

/** Whether the installation has this key, in any form. */
export const hasRootKey = ({ secrets, decryptedKeys }: Installation, name: RootKeyName): boolean =>
  decryptedKeys.has(name) || [name, `${name}.age`, `${name}.id`].some(secrets.has);

export const listRootKeysInUse = (site: Installation): RootKeyName[] =>
  ROOT_KEY_NAMES.filter((name) => name === 'root-key' || hasRootKey(site, name));

/** Whether the operator has renamed the protected root key, which asks this run to create a new one. */
export const isRotationRequested = (site: Installation): boolean =>
  site.config.root_key !== undefined &&
  site.recoveryKey !== undefined &&
  !hasRootKey(site, 'root-key') &&
  hasRootKey(site, 'old-root-key');

/**
 * Returns the digest that identifies a key on hosts and in backups, without having to decrypt the key.
 * @throws ColonnadeError `misconfigured` if the files with that name belong to two different keys
 */
export function findKeyId({ secrets, decryptedKeys }: Installation, name: RootKeyName): string | undefined {
  const keys = [secrets.find(name), decryptedKeys.get(name)].filter((key) => key !== undefined);
  const ids = [secrets.find(`${name}.id`), ...keys.map(computeDigest)];
  const [id, other] = new Set(ids.filter((candidate) => candidate !== undefined));
  if (other === undefined) return id;
  throw new ColonnadeError(
    'misconfigured',
    `the files ${secrets.path(name)}* belong to two different keys: move the wrong key's files away. See docs/security/root-key.md for how to change the key`,
  );
}

/**
 * The known digests of the current and old root keys.
 * @throws any error from `findKeyId`
 */
export const listRootKeyIds = (site: Installation): string[] =>
  ROOT_KEY_NAMES.flatMap((name) => findKeyId(site, name) ?? []);

/**
 * The digest of the root key.
 * @throws any error from `findKeyId` or `SecretsFolder.rootKey`
 */
export const getRootKeyId = (site: Installation): string =>
  findKeyId(site, 'root-key') ?? computeDigest(site.secrets.rootKey());

/**
 * Returns the key as base64, from its plain file, with the recovery key, or through `unwrap`. The result is cached in
 * memory only.
 * @returns undefined if the installation has no such key
 * @throws ColonnadeError `misconfigured`
 */
export function loadRootKey(site: Installation, name: RootKeyName): string | undefined {
  if (!hasRootKey(site, name)) return undefined;
  const key = site.decryptedKeys.get(name) ?? site.secrets.find(name) ?? decryptRootKey(site, name);
  site.decryptedKeys.set(name, key);
  findKeyId(site, name);
  return key;
}

/**
 * Returns both keys, for a test restore.
 * @throws any error from `loadRootKey` or `SecretsFolder.rootKey`
 */
export const loadRootKeys = (site: Installation) => ({
  key: loadRootKey(site, 'root-key') ?? site.secrets.rootKey(),
  oldKey: loadRootKey(site, 'old-root-key'),
});

function decryptRootKey(site: Installation, name: RootKeyName): string {
  if (site.jobHost !== undefined) return runRootKeyScript(site, name);
  const { secrets, recoveryKey, config } = site;
  const age = `${name}.age`;
  const wrapped = `${name}.wrapped`;
  if (recoveryKey !== undefined && secrets.has(age))
    return decryptWithRecovery(recoveryKey, secrets.get(age), `cannot decrypt ${secrets.path(age)}`);
  const createRefusal = (reason: string) => new ColonnadeError('misconfigured', reason);
  if (recoveryKey !== undefined)
    throw createRefusal(
      `${secrets.path(age)} is missing: copy it from a backup${formatRecoverHint(config.kubernetes)}`,
    );
  if (config.root_key?.unwrap === undefined || !secrets.has(wrapped))
    throw createRefusal(`${secrets.path(name)} is protected: add --recovery-key FILE`);
  try {
    return String(runWrapOrUnwrapCommand(site, 'unwrap', Buffer.from(secrets.get(wrapped), 'base64'))).trim();
  } catch (error) {
    throw createRefusal(`${getErrorMessage(error)}. If this machine cannot unwrap, add --recovery-key FILE`);
  }
}
