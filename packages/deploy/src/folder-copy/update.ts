// Keeps the installation's encrypted copy of the operator's folder up to date.

import { appendFileSync } from 'node:fs';
import { hostname } from 'node:os';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { formatShortList } from '@colonnade/contracts';
import { runProgram } from '@colonnade/service-kit/subprocess';
import { encryptBytes } from '../backup/encryption.ts';
import { requireMatchingClusterRootKey } from '../backup/kubernetes.ts';
import { kubectl } from '../backup/pods.ts';
import { hasEncryptedBackups, listBackupRecipients } from '../backup/schema.ts';
import { isInsideCluster } from '../backup/status.ts';
import { wasDeployed, writeFolderRecord } from '../history/folder-record.ts';
import type { Installation } from '../installation.ts';
import { CONFIG_ROOT } from '../parts.ts';
import { listRootKeyIds } from '../root-key/keys.ts';
import { readRecordedRootKeyIds } from '../runtimes/kubernetes/secrets.ts';
import { type SecretsFolder, writePrivateFile } from '../secrets.ts';
import { getErrorMessage, toYaml } from '../text.ts';
import {
  CACHE_FILE,
  computeFolderDigests,
  type FolderDigests,
  readFolder,
  recordSeenVersions,
} from './contents.ts';
import { hasProvenRecipient, recordRecoveryKeyProof, requireProofForOtherKeys } from './proof.ts';
import {
  buildCopySecret,
  describeCopyRemedy,
  type FolderCopy,
  findNewestCopy,
  parseFolderCopy,
  readClusterCopy,
  readHostCopies,
  toCopyFiles,
  writeHostCopy,
} from './store.ts';
import { packTar } from './tar.ts';

/**
 * Why the copy is updated, which decides what it may lose to this folder. After `applied`, the installation runs with
 * the folder's settings and hooks, and after `restored`, with its secrets too.
 */
type Occasion = 'changed' | 'applied' | 'restored';

/** `kubectl apply` repeats a Secret in an annotation, in base64, and annotations are limited to 256 KiB. */
const MAX_UNCOMPRESSED_SECRET_BYTES = 128 * 1024;
const CLUSTER_TIMEOUT_MS = 15_000;

class StaleFolderError extends Error {}

/** The folder as the running command found it, or last tried to copy it. */
const lastDigests = new WeakMap<SecretsFolder, FolderDigests>();

/**
 * Notices any change to the folder, so that no command has to remember the copy.
 * @returns the function to call when the command ends, even if it fails
 */
export function watchFolder(site: Installation): () => Promise<void> {
  if (!hasEncryptedBackups(site.config) || site.jobHost !== undefined || isInsideCluster(site))
    return async () => {};
  const tryDigests = (): FolderDigests => {
    try {
      return computeFolderDigests(site);
    } catch {
      // Commands that only read must work with an unreadable file. An update reports it.
      return { digest: '', files: {} };
    }
  };
  lastDigests.set(site.secrets, tryDigests());
  return async () => {
    const previous = lastDigests.get(site.secrets);
    if (previous && previous.digest !== tryDigests().digest) await updateFolderCopy(site, 'changed');
  };
}

export const stopWatchingFolder = (site: Installation): boolean => lastDigests.delete(site.secrets);

/** With encrypted backups, updates the copy on the hosts or in the cluster. Prints a warning if it can't. */
export async function updateFolderCopy(site: Installation, occasion: Occasion): Promise<void> {
  await saveFolderCopy(site, occasion).catch((error) => warnAboutOutdatedCopy(site, error));
}

function warnAboutOutdatedCopy(site: Installation, error: unknown): void {
  const needsKey = !hasProvenRecipient(site);
  const remedy = error instanceof StaleFolderError ? '' : `. ${describeCopyRemedy(site, { needsKey })}`;
  site.print(
    `warning: the encrypted copy of this folder was not updated, so backups lack its changes: ${getErrorMessage(error)}${remedy}`,
  );
}

/** Like `updateFolderCopy`, but throws. */
export async function saveFolderCopy(site: Installation, occasion: Occasion): Promise<void> {
  if (!hasEncryptedBackups(site.config)) return;
  const version = recordVersion(site);
  await recordRecoveryKeyProof(site);
  if (site.config.kubernetes !== undefined) {
    if (occasion === 'changed') await requireKubectlContext();
    await requireMatchingClusterRootKey(site);
    const copy = await prepareCachedCopy(site, version, await readClusterCopy(site), occasion);
    await kubectl(site, ['apply', '--filename=-'], JSON.stringify(buildCopySecret(copy)));
    return;
  }
  const hostCopies = (await readHostCopies(site)).filter(({ isOwn }) => isOwn);
  if (hostCopies.length === 0 && !wasDeployed(site)) return;
  if (hostCopies.length === 0) throw new Error('no host was installed from this folder');
  const stored = findNewestCopy(hostCopies);
  requireReplaceable(site, version, stored, occasion);
  const copy = stored?.record.digest === version.digest ? stored : await createCopy(site, version, stored);
  const outdated = hostCopies.filter((hostCopy) => !hostCopy.copy?.encrypted.equals(copy.encrypted));
  await Promise.all(outdated.map((hostCopy) => writeHostCopy(site, hostCopy, copy)));
}

/**
 * Reads the cluster's copy for `addFolderCopyToFiles`, and checks its keys. Call this before `deploy files` writes
 * anything. That command requires no kubectl, so this only warns if the cluster doesn't answer.
 * @throws any error from `requireProofForOtherKeys`
 */
export async function checkClusterCopy(site: Installation): Promise<FolderCopy | undefined> {
  if (!hasEncryptedBackups(site.config) || site.config.kubernetes === undefined) return undefined;
  const stored = await readOwnClusterCopy(site).catch((error) => {
    if (site.secrets.has(CACHE_FILE))
      site.print(
        `warning: could not compare this folder with its encrypted copy in the cluster (${getErrorMessage(error)}). Applying secrets.yaml replaces that copy, so make sure that this folder is up to date`,
      );
    return undefined;
  });
  await requireProofForOtherKeys(site, stored);
  return stored;
}

/** Adds the copy to the output of `deploy files`. If `stored`, the cluster's copy, is newer, the output keeps that. */
export async function addFolderCopyToFiles(
  site: Installation,
  dir: string,
  stored: FolderCopy | undefined,
): Promise<void> {
  if (!hasEncryptedBackups(site.config)) return;
  const version = recordVersion(site);
  await recordRecoveryKeyProof(site);
  const copy = await prepareCachedCopy(site, version, stored, 'applied').catch((error) => {
    if (stored === undefined) throw error;
    warnAboutOutdatedCopy(site, error);
    return stored;
  });
  if (site.config.kubernetes !== undefined)
    appendFileSync(path.join(dir, 'secrets.yaml'), `---\n${toYaml(buildCopySecret(copy))}`);
  for (const host of site.hosts)
    for (const [name, bytes] of Object.entries(toCopyFiles(copy)))
      writePrivateFile(path.join(dir, host, CONFIG_ROOT, name), bytes);
}

/** Without a context, kubectl would try whatever listens on localhost:8080. */
async function requireKubectlContext(): Promise<void> {
  if ((await runProgram('kubectl', ['config', 'current-context'])).exitCode !== 0)
    throw new Error('kubectl is missing, or has no context');
}

async function readOwnClusterCopy(site: Installation): Promise<FolderCopy | undefined> {
  await requireKubectlContext();
  const signal = AbortSignal.any([site.signal, AbortSignal.timeout(CLUSTER_TIMEOUT_MS)]);
  const stored = await readClusterCopy({ ...site, signal });
  const isOwnKey = (id: string) =>
    readRecordedRootKeyIds(site).includes(id) || listRootKeyIds(site).includes(id);
  if (stored?.record.root_keys.some(isOwnKey) === false) throw new Error('the cluster has another root key');
  return stored;
}

type FolderVersion = FolderDigests & { seen: ReadonlySet<string> };

function recordVersion(site: Installation): FolderVersion {
  const previous = lastDigests.get(site.secrets);
  const digests = computeFolderDigests(site);
  if (previous) lastDigests.set(site.secrets, digests);
  return { ...digests, seen: recordSeenVersions(site, previous ? [previous, digests] : [digests]) };
}

/** A file version that this folder has never had comes from another folder, and may exist nowhere else. */
function requireReplaceable(
  site: Installation,
  { seen }: FolderVersion,
  stored: FolderCopy | undefined,
  occasion: Occasion,
): void {
  const unseen = Object.entries(stored?.record.files ?? {}).flatMap(([name, digest]) =>
    seen.has(digest) ? [] : name,
  );
  if (stored === undefined || unseen.length === 0) return;
  const { saved_from, saved_at } = stored.record;
  const changes = `changes to ${formatShortList(unseen, 10)}, saved from ${saved_from} at ${saved_at}`;
  const hasSecrets = unseen.some((name) => name.startsWith('secrets/'));
  if (occasion === 'restored' || (occasion === 'applied' && !hasSecrets)) {
    site.print(`warning: this folder replaces its encrypted copy, which has ${changes}`);
    return;
  }
  const remedy = hasSecrets
    ? 'Get them from there, or with "colonnade deploy recover --recovery-key FILE"'
    : 'Make sure that this folder has them';
  throw new StaleFolderError(`the copy has ${changes}. ${remedy}, and then apply`);
}

/** age's output is random, so a copy is reused for as long as it matches. */
async function prepareCachedCopy(
  site: Installation,
  version: FolderVersion,
  stored: FolderCopy | undefined,
  occasion: Occasion,
): Promise<FolderCopy> {
  requireReplaceable(site, version, stored, occasion);
  const [recordText = '', encoded = ''] = site.secrets.find(CACHE_FILE)?.split('\n') ?? [];
  const cached = parseFolderCopy(recordText, Buffer.from(encoded, 'base64'));
  const copy =
    [stored, cached].find((candidate) => candidate?.record.digest === version.digest) ??
    (await createCopy(site, version, stored ?? cached));
  writeFolderRecord(site, CACHE_FILE, `${JSON.stringify(copy.record)}\n${copy.encrypted.toString('base64')}`);
  return copy;
}

async function createCopy(
  site: Installation,
  { digest, files }: FolderDigests,
  previous: FolderCopy | undefined,
): Promise<FolderCopy> {
  const tar = await packTar(readFolder(site));
  const recipients = listBackupRecipients(site.config);
  const isTooLarge = site.config.kubernetes !== undefined && tar.length > MAX_UNCOMPRESSED_SECRET_BYTES;
  return {
    record: {
      serial: (previous?.record.serial ?? 0) + 1,
      saved_at: new Date().toISOString(),
      saved_from: `${hostname()}:${site.dir}`,
      root_keys: listRootKeyIds(site),
      recipients,
      removed_recipients: listRemovedRecipients(previous, recipients),
      digest,
      files,
    },
    encrypted: await encryptBytes(isTooLarge ? gzipSync(tar) : tar, recipients),
  };
}

function listRemovedRecipients(previous: FolderCopy | undefined, current: readonly string[]): string[] {
  const { recipients = [], removed_recipients: removed = [] } = previous?.record ?? {};
  return [...removed, ...recipients].filter((recipient) => !current.includes(recipient));
}
