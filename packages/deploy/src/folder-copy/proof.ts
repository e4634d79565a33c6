// Makes sure that somebody holds a key to the backups, before they depend on it.

import { ColonnadeError } from '@colonnade/contracts';
import { decryptBytes, isWrongKeyError } from '../backup/decryption.ts';
import { encryptBytes } from '../backup/encryption.ts';
import { hasEncryptedBackups, listBackupRecipients, listSufficientRecipients } from '../backup/schema.ts';
import { writeFolderRecord } from '../history/folder-record.ts';
import type { Installation } from '../installation.ts';
import { type FolderCopy, findNewestCopy, readHostCopies, sharesRecipient } from './store.ts';

/** The file in `secrets` that lists the recipients whose private keys have been shown. */
const PROVEN_FILE = '.proven-recipients';

const readProvenRecipients = ({ secrets }: Installation): string[] =>
  secrets.find(PROVEN_FILE)?.match(/\S+/gu) ?? [];

export const hasProvenRecipient = (site: Installation): boolean =>
  listSufficientRecipients(site.config).some((recipient) => readProvenRecipients(site).includes(recipient));

/** An age file doesn't tell which recipient a key matched, so this tries them one at a time. */
async function findMatchingRecipient(
  site: Installation,
  recipients = listSufficientRecipients(site.config),
): Promise<string | undefined> {
  const probe = Buffer.from('colonnade');
  for (const recipient of recipients) {
    try {
      const encrypted = await encryptBytes(probe, [recipient]);
      if (probe.equals(await decryptBytes(site, encrypted, 'a test file'))) return recipient;
    } catch (error) {
      if (!isWrongKeyError(error)) throw error;
    }
  }
  return undefined;
}

/**
 * With encrypted backups, requires that a recovery key decrypts what is encrypted to `to`, or has done so before. Writes nothing.
 * @returns the recipient that this call has proven
 * @throws ColonnadeError `misconfigured`
 */
export async function requireRecoveryKeyProof(site: Installation): Promise<string | undefined> {
  const { config, recoveryKey } = site;
  if (!hasEncryptedBackups(config) || hasProvenRecipient(site)) return undefined;
  const recipient = recoveryKey === undefined ? undefined : await findMatchingRecipient(site);
  if (recipient !== undefined) return recipient;
  const createRefusal = (reason: string) => new ColonnadeError('misconfigured', reason);
  const setting = config.backup?.to === undefined ? 'root_key.recovery' : 'backup.to';
  if (listSufficientRecipients(config).length === 0)
    throw createRefusal(
      'backup.to needs a key from root_key.recovery, or no single key could restore a backup',
    );
  if (recoveryKey === undefined)
    throw createRefusal(
      `no key in ${setting} has been shown to decrypt the backups: add --recovery-key FILE once`,
    );
  const alsoRecovery = config.root_key && config.backup?.to ? ' that is also in root_key.recovery' : '';
  throw createRefusal(
    `${recoveryKey} does not match any key in ${setting}${alsoRecovery}, so it could not restore a backup`,
  );
}

/** @throws any error from `requireProofForOtherKeys`; ColonnadeError `unavailable` */
export async function requireProofForHostKeys(site: Installation): Promise<void> {
  if (!hasEncryptedBackups(site.config)) return;
  const hostCopies = (await readHostCopies(site)).filter(({ isOwn }) => isOwn);
  await requireProofForOtherKeys(site, findNewestCopy(hostCopies));
}

/**
 * Another operator may have replaced a key that this folder once proved, perhaps because it leaked.
 * @throws ColonnadeError `misconfigured` if the installation's copy has none of this folder's keys, and none is shown
 * now, or if this folder would bring back a removed key that isn't shown
 */
export async function requireProofForOtherKeys(
  site: Installation,
  copy: FolderCopy | undefined,
): Promise<void> {
  if (copy === undefined) return;
  const { recipients, removed_recipients: removed = [], saved_from, saved_at } = copy.record;
  const isShown = async (keys?: string[]) =>
    site.recoveryKey !== undefined && (await findMatchingRecipient(site, keys)) !== undefined;
  if (!sharesRecipient(site, copy) && !(await isShown()))
    throw new ColonnadeError(
      'misconfigured',
      `nothing was changed: the backups are encrypted to ${recipients.join(', ')}, as applied from ${saved_from} at ${saved_at}. Update colonnade.yaml from there, or add --recovery-key FILE to switch to this folder's keys`,
    );
  for (const key of listBackupRecipients(site.config))
    if (removed.includes(key) && !(await isShown([key])))
      throw new ColonnadeError(
        'misconfigured',
        `nothing was changed: colonnade.yaml would encrypt the backups to ${key} again, but that key was removed. Update the file from ${saved_from}, or add --recovery-key FILE with that key to bring it back`,
      );
}

/** @throws any error from `requireRecoveryKeyProof` */
export async function recordRecoveryKeyProof(site: Installation): Promise<void> {
  const recipient = await requireRecoveryKeyProof(site);
  // A recipient that was removed needs a new proof, because its key may have been destroyed since.
  const remaining = readProvenRecipients(site).filter((key) =>
    listBackupRecipients(site.config).includes(key),
  );
  writeFolderRecord(site, PROVEN_FILE, [...new Set([...remaining, recipient ?? []].flat())].join('\n'));
}
