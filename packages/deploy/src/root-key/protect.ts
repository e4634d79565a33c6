// Writes the protected files of the root keys, and deletes the plain ones.

import { ColonnadeError } from '@colonnade/contracts';
import { derivePublicKey } from '@colonnade/identity';
import { hasEncryptedBackups } from '../backup/schema.ts';
import type { Installation } from '../installation.ts';
import { formatRecoverHint, generateRootKey } from '../secrets.ts';
import { computeDigest, getErrorMessage } from '../text.ts';
import {
  findKeyId,
  hasRootKey,
  listRequiredKeyExtensions,
  listRootKeyIds,
  listRootKeysInUse,
  loadRootKey,
  ROOT_KEY_NAMES,
  type RootKeyName,
} from './keys.ts';
import { decryptWithRecovery, encryptForRecovery, runWrapOrUnwrapCommand } from './programs.ts';

export const LOST_PROTECTOR_ADVICE =
  'If the protector is gone, remove "root_key" and its "settings" from colonnade.yaml: see docs/security/root-key.md#if-the-protector-is-gone';

const createRefusal = (reason: string) =>
  new ColonnadeError('misconfigured', `nothing was changed: ${reason}`);

/**
 * Checks that colonnade.yaml, the command's options and the root key files are consistent. Writes nothing.
 * @throws ColonnadeError `misconfigured`
 */
export function assertRootKeysMatchConfig(site: Installation): void {
  const isProtected = site.config.root_key !== undefined;
  if (!isProtected && !hasEncryptedBackups(site.config) && site.recoveryKey !== undefined)
    throw createRefusal(
      '--recovery-key needs "root_key" or "backup.to" in colonnade.yaml: see docs/security/root-key.md or docs/operate/backup.md#encrypt-backups',
    );
  for (const name of listRootKeysInUse(site)) {
    findKeyId(site, name);
    if (!isProtected) requirePlain(site, name);
    else if (site.recoveryKey === undefined) requireProtected(site, name);
    else loadRootKey(site, name);
  }
  const [id, oldId] = listRootKeyIds(site);
  // This happens if the operator renamed the protected files but left a plain one behind.
  if (isProtected && oldId !== undefined && id === oldId)
    throw createRefusal(
      `${site.secrets.path('root-key')} and old-root-key are the same key. To change the key, rename all files that begin with root-key`,
    );
}

function requirePlain(site: Installation, name: RootKeyName): void {
  if (site.secrets.has(name) || !hasRootKey(site, name)) return;
  throw createRefusal(
    `${site.secrets.path(name)} is protected, but colonnade.yaml has no "root_key". Put that back, or decrypt ${name}.age into ${name}`,
  );
}

function requireProtected(site: Installation, name: RootKeyName): void {
  const { secrets } = site;
  const missing = listRequiredKeyExtensions(site, name)
    .map((extension) => `${name}.${extension}`)
    .find((file) => !secrets.find(file));
  if (missing?.endsWith('.pub'))
    throw createRefusal(
      'the root key is replacing the bootstrap token: add --recovery-key FILE once to make the switch',
    );
  if (missing !== undefined)
    throw createRefusal(
      secrets.has(name)
        ? `${secrets.path(name)} is not protected yet: add --recovery-key FILE`
        : `${secrets.path(missing)} is missing, or empty: add --recovery-key FILE. If the file is lost, restore it${formatRecoverHint(site.config.kubernetes)}`,
    );
  // An age file does not list its recipients. Without this check, a removed recovery key could still decrypt it.
  if ((secrets.find(`${name}.recipients`) ?? formatRecipients(site)) !== formatRecipients(site))
    throw createRefusal('root_key.recovery has changed: add --recovery-key FILE');
  // Verifying the files takes the recovery key. Without it, require that they haven't changed since they were last
  // verified.
  const verifiedDigest = secrets.find(`${name}.proved`);
  if (verifiedDigest !== undefined && verifiedDigest !== computeProtectionDigest(site, name, secrets.find))
    throw createRefusal(
      `root_key.wrap, root_key.pcrs, ${name}.age or ${name}.wrapped has changed: add --recovery-key FILE`,
    );
}

/** A digest of the protected files of a key, and of the settings that they were made with. */
function computeProtectionDigest(
  site: Installation,
  name: RootKeyName,
  read: (file: string) => string | undefined,
): string {
  const { wrap, pcrs = [] } = site.config.root_key ?? {};
  const wrapped = wrap === undefined ? undefined : read(`${name}.wrapped`);
  return computeDigest(JSON.stringify([wrap, read(`${name}.age`)?.trim(), wrapped, ...pcrs]));
}

const formatRecipients = ({ config }: Installation) =>
  (config.root_key?.recovery ?? []).toSorted().join('\n');

/**
 * Given a recovery key, rewrites the protected files and creates the root key if it is missing. Otherwise does nothing.
 * @throws ColonnadeError `misconfigured`
 */
export function protectRootKeys(site: Installation): void {
  const { recoveryKey, config } = site;
  if (recoveryKey === undefined || config.root_key === undefined) return;
  // Run all programs before writing, so that a failure leaves the folder untouched.
  const files = listRootKeysInUse(site).flatMap((name) => buildProtectedFiles(site, name, recoveryKey));
  for (const [file, text] of files) site.secrets.put(file, text);
  if (config.root_key.tpm) for (const name of ROOT_KEY_NAMES) site.secrets.remove(`${name}.wrapped`);
}

/**
 * Returns the files in the order they must be written. After an interruption, the next run needs only the first file.
 */
function buildProtectedFiles(site: Installation, name: RootKeyName, recoveryKey: string): [string, string][] {
  const { secrets, config } = site;
  const existing = loadRootKey(site, name);
  const key = existing ?? generateRootKey();
  const age = `${name}.age`;
  // A restore into an empty folder has a key but no files.
  const wasProtected = secrets.has(age) || (existing !== undefined && !secrets.has(name));
  const decryptsToKey = (encrypted: string, failure: string) =>
    decryptWithRecovery(recoveryKey, encrypted, failure) === key;
  // Without an ID file, decrypting is the only way to confirm that the file being replaced holds the same key.
  if (
    secrets.has(age) &&
    !secrets.has(`${name}.id`) &&
    !decryptsToKey(secrets.get(age), `cannot decrypt ${secrets.path(age)}`)
  )
    throw createRefusal(`${secrets.path(name)} and ${age} are two different keys: move the wrong one away`);
  const encrypted = encryptForRecovery(key, config.root_key?.recovery ?? []);
  if (!decryptsToKey(encrypted, 'does not match any key in root_key.recovery'))
    throw createRefusal('age did not return the original root key');
  const files: [string, string][] = [[age, encrypted]];
  const extensions = listRequiredKeyExtensions(site, name);
  if (extensions.includes('wrapped')) files.push([`${name}.wrapped`, wrap(site, key, wasProtected)]);
  if (extensions.includes('pub')) files.push([`${name}.pub`, derivePublicKey(Buffer.from(key, 'base64'))]);
  const verifiedDigest = computeProtectionDigest(site, name, (file) => new Map(files).get(file));
  return [
    ...files,
    [`${name}.recipients`, formatRecipients(site)],
    [`${name}.proved`, verifiedDigest],
    [`${name}.id`, computeDigest(key)],
  ];
}

function wrap(site: Installation, key: string, wasProtected: boolean): string {
  let wrapped: Buffer;
  try {
    wrapped = runWrapOrUnwrapCommand(site, 'wrap', Buffer.from(key));
  } catch (error) {
    // During the first setup, there is no protector yet that could be gone.
    if (!wasProtected) throw error;
    throw new ColonnadeError('misconfigured', `${getErrorMessage(error)}. ${LOST_PROTECTOR_ADVICE}`);
  }
  const text = wrapped.toString('latin1').replaceAll('\n', '');
  if (!text.includes(key) && !text.includes(btoa(key))) return wrapped.toString('base64');
  throw createRefusal('root_key.wrap printed the root key itself: it must encrypt its input');
}

export const listLeftoverPlainKeys = ({ config, secrets }: Installation): RootKeyName[] =>
  config.root_key === undefined ? [] : ROOT_KEY_NAMES.filter(secrets.has);

/**
 * Call this last, once crypto-kms is running with the protected key.
 * @throws ColonnadeError `misconfigured`
 */
export function deletePlainKeys(site: Installation): void {
  for (const name of listLeftoverPlainKeys(site)) {
    requireProtected(site, name);
    findKeyId(site, name);
    site.secrets.remove(name);
  }
}
