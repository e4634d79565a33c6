// Where an installation keeps the encrypted copy of the operator's folder: on every host, or in a Secret.
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { z } from 'zod';
import { kubectl } from '../backup/pods.ts';
import { listSufficientRecipients } from '../backup/schema.ts';
import { INSTALLATION_MARKER_FILE, isOwnInstallationMarker } from '../hosts/prepare.ts';
import { runOnHost } from '../hosts/shell.ts';
import { filterReachable, type Installation } from '../installation.ts';
import { CONFIG_ROOT } from '../parts.ts';
import { buildManifest, type KubernetesManifest } from '../runtimes/kubernetes/manifest.ts';
import { writePrivateFile } from '../secrets.ts';
import { sha256 } from '../text.ts';
import { addClusterToBackup } from './cluster.ts';
import { FOLDER_COPY_FILE, FOLDER_COPY_MOUNT, FOLDER_COPY_RECORD_FILE, FOLDER_COPY_SECRET } from './names.ts';

/** Describes a copy to those who can't decrypt it. */
const zCopyRecord = z.looseObject({
  serial: z.number(),
  saved_at: z.string(),
  /** The operator's machine and folder. */
  saved_from: z.string(),
  root_keys: z.array(z.string()),
  recipients: z.array(z.string()),
  /** The recipients that an earlier copy had, and this one lacks. */
  removed_recipients: z.array(z.string()).optional(),
  digest: z.string(),
  /** A salted digest of each file. */
  files: z.record(z.string(), z.string()),
});

export type FolderCopy = { record: z.infer<typeof zCopyRecord>; encrypted: Buffer };

/** A host's copy. `recordText` lets a writer notice that another one came first. */
export type HostCopy = { host: string; isOwn: boolean; recordText: string; copy: FolderCopy | undefined };

export function parseFolderCopy(recordText: string, encrypted: Buffer): FolderCopy | undefined {
  try {
    return encrypted.length > 0
      ? { record: zCopyRecord.parse(JSON.parse(recordText)), encrypted }
      : undefined;
  } catch {
    return undefined;
  }
}

export const toCopyFiles = ({ record, encrypted }: FolderCopy): Record<string, Buffer> => ({
  [FOLDER_COPY_FILE]: encrypted,
  [FOLDER_COPY_RECORD_FILE]: Buffer.from(JSON.stringify(record)),
});

/** @throws ColonnadeError `unavailable` */
export function readHostCopies(site: Installation): Promise<HostCopy[]> {
  const script = [
    INSTALLATION_MARKER_FILE,
    `${CONFIG_ROOT}/${FOLDER_COPY_RECORD_FILE}`,
    `${CONFIG_ROOT}/${FOLDER_COPY_FILE}`,
  ]
    .map((file) => `printf :; [ ! -e ${file} ] || base64 -w 0 ${file}; echo`)
    .join('\n');
  const readHost = async (host: string): Promise<HostCopy> => {
    const lines = (await runOnHost(site, host, script)).split('\n');
    const decode = (index: number) => Buffer.from(lines[index]?.slice(1) ?? '', 'base64');
    const recordText = String(decode(1));
    const isOwn = isOwnInstallationMarker(site, String(decode(0)));
    return { host, isOwn, recordText, copy: parseFolderCopy(recordText, decode(2)) };
  };
  const hosts = site.jobHost === undefined ? filterReachable(site, site.hosts) : [site.jobHost];
  return Promise.all(hosts.map(readHost));
}

/** A host that was down has missed some updates. */
export const findNewestCopy = (hostCopies: readonly HostCopy[]): FolderCopy | undefined =>
  hostCopies.flatMap(({ copy }) => copy ?? []).toSorted((a, b) => b.record.serial - a.record.serial)[0];

/** @throws ColonnadeError `unavailable`, including if the host's copy has changed since it was read */
export async function writeHostCopy(
  site: Installation,
  { host, recordText }: HostCopy,
  copy: FolderCopy,
): Promise<void> {
  const files = Object.entries(toCopyFiles(copy));
  const checksums = files.map(([name, bytes]) => `${sha256(bytes.toString('base64'))}:${name}`);
  // The checksums catch input that a broken connection has cut off.
  const script = `umask 077; cd ${CONFIG_ROOT}; exec 9>.operator-folder.lock; flock -w 60 9
[ "$(cat ${FOLDER_COPY_RECORD_FILE} 2>/dev/null | sha256sum)" = '${sha256(recordText)}  -' ] ||
  { echo another command has just updated the copy >&2; exit 1; }
trap 'rm -f ${files.map(([name]) => `${name}.new`).join(' ')}' EXIT
for entry in ${checksums.join(' ')}; do
  name=\${entry#*:}; read -r text; printf %s "$text" | base64 -d >$name.new; sync $name.new
  [ "$(base64 -w 0 $name.new | sha256sum)" = "\${entry%:*}  -" ]
done
${files.map(([name]) => `mv ${name}.new ${name}`).join('; ')}`;
  await runOnHost(site, host, script, files.map(([, bytes]) => `${bytes.toString('base64')}\n`).join(''));
}

export async function deleteHostCopies(site: Installation): Promise<void> {
  const script = `rm -f ${CONFIG_ROOT}/${FOLDER_COPY_RECORD_FILE} ${CONFIG_ROOT}/${FOLDER_COPY_FILE}`;
  await Promise.all(filterReachable(site, site.hosts).map((host) => runOnHost(site, host, script)));
}

export function buildCopySecret(copy: FolderCopy): KubernetesManifest {
  const data = Object.entries(toCopyFiles(copy)).map(([name, bytes]) => [name, bytes.toString('base64')]);
  return buildManifest('v1', 'Secret', FOLDER_COPY_SECRET, { data: Object.fromEntries(data) });
}

/** @throws ColonnadeError `unavailable` */
export async function readClusterCopy(site: Installation): Promise<FolderCopy | undefined> {
  const json = await kubectl(site, [
    'get',
    'secret',
    FOLDER_COPY_SECRET,
    '--ignore-not-found',
    '--output=json',
  ]);
  const decode = (name: string) => Buffer.from(JSON.parse(json || '{}').data?.[name] ?? '', 'base64');
  return parseFolderCopy(String(decode(FOLDER_COPY_RECORD_FILE)), decode(FOLDER_COPY_FILE));
}

/** Reads the copy that the installation has, from the operator's machine or in a job. @throws ColonnadeError `unavailable` */
export async function readFolderCopy(site: Installation): Promise<FolderCopy | undefined> {
  if (site.config.kubernetes === undefined) return findNewestCopy(await readHostCopies(site));
  if (!existsSync(FOLDER_COPY_MOUNT)) return await readClusterCopy(site);
  const read = (name: string) => {
    const file = path.join(FOLDER_COPY_MOUNT, name);
    return existsSync(file) ? readFileSync(file) : Buffer.alloc(0);
  };
  return parseFolderCopy(String(read(FOLDER_COPY_RECORD_FILE)), read(FOLDER_COPY_FILE));
}

/**
 * Adds the copy to a backup's folder.
 * @throws any error from `requireUsableCopy`; ColonnadeError `unavailable`
 */
export async function addFolderCopyToBackup(
  site: Installation,
  dir: string,
  rootKeyId: string,
): Promise<void> {
  const copy = requireUsableCopy(site, await readFolderCopy(site), rootKeyId);
  writePrivateFile(path.join(dir, FOLDER_COPY_FILE), copy.encrypted);
  await addClusterToBackup(site, dir);
}

/**
 * @param rootKeyId the root key that the backup needs
 * @throws ColonnadeError `misconfigured` unless the copy has that key, and a key that restores the backup decrypts it
 */
export function requireUsableCopy(
  site: Installation,
  copy: FolderCopy | undefined,
  rootKeyId: string,
): FolderCopy {
  const refuse = (reason: string) => new ColonnadeError('misconfigured', reason);
  const remedy = describeCopyRemedy(site, { needsKey: false });
  // A job can't tell whether the operator's folder has proven a key.
  if (copy === undefined)
    throw refuse(
      `the installation has no encrypted copy of the operator's folder. ${remedy}. After a restore without the recovery key, add --recovery-key FILE`,
    );
  if (!copy.record.root_keys.includes(rootKeyId))
    throw refuse(`the encrypted copy of the operator's folder lacks the current root key. ${remedy}`);
  if (!sharesRecipient(site, copy))
    throw refuse(
      `the copy of the operator's folder is encrypted to other keys, so no single key could restore the backup. Make sure that your folder is up to date. ${describeCopyRemedy(site, { needsKey: true })}`,
    );
  return copy;
}

export const sharesRecipient = ({ config }: Installation, { record }: FolderCopy): boolean =>
  listSufficientRecipients(config).some((recipient) => record.recipients.includes(recipient));

export function describeCopyRemedy({ config }: Installation, { needsKey }: { needsKey: boolean }): string {
  const option = needsKey ? ' --recovery-key FILE' : '';
  return config.kubernetes === undefined
    ? `Run "colonnade deploy apply${option}"`
    : `Run "colonnade deploy files DIR${option}", and apply DIR/secrets.yaml`;
}
