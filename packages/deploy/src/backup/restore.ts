import { ColonnadeError } from '@colonnade/contracts';
import { startServices, startThirdPartyServers } from '../apply.ts';
import { checkConsoleCertificate } from '../console-certificate.ts';
import { saveFolderCopy, stopWatchingFolder, updateFolderCopy } from '../folder-copy/update.ts';
import { isNewerThanCli } from '../history/compare.ts';
import {
  clearRestoreMarks,
  listPartlyRestoredHosts,
  markRestoreLoaded,
  readHostRecords,
  recordRevision,
} from '../history/host-records.ts';
import { listDroppedHosts, readInstalledInstances } from '../hosts/installed.ts';
import {
  createMissingSecrets,
  installProgramsOrPullImages,
  markHostsAndUploadRelease,
  runPreflightChecks,
} from '../hosts/prepare.ts';
import { type Installation, isBootstrapTokenRetired } from '../installation.ts';
import { warnAboutJobCommandSyntax } from '../jobs/command-syntax.ts';
import { installJobs, readInstalledJobs } from '../jobs/install.ts';
import { adviseOnUnscheduledJobs } from '../jobs/list.ts';
import { lockHosts } from '../jobs/lock.ts';
import { warnAboutOldCa } from '../master-trust.ts';
import { adviseOnRestoredMasters } from '../masters.ts';
import { adviseOnMovedMasters } from '../moved-masters.ts';
import { CONFIG_ROOT } from '../parts.ts';
import { requireReferencedFiles } from '../referenced-files.ts';
import { recordProduction, recordRehearsalDatabase } from '../rehearsal.ts';
import { cleanUpRootKeys, verifyRootKeysOnHosts } from '../root-key/hosts.ts';
import { LOST_PROTECTOR_ADVICE } from '../root-key/protect.ts';
import { hasEstate, requireEmptyDatabase } from '../servers/external-mongodb.ts';
import { assertBootstrapTokenStaysRetired, deleteRetiredAdminToken } from '../token-retirement.ts';
import { renewReplacedAdminToken } from './admin-token.ts';
import { recordProvenBackup, verifyByTestRestore } from './drill.ts';
import { isEstateRestored, readBackupMasters } from './estate.ts';
import { describeMissingFolders, listFoldersToRestore } from './folders.ts';
import { recordInOperatorSecret, restoreInCluster } from './kubernetes.ts';
import { beginLoading, hasState, loadBackup } from './load.ts';
import { type BackupManifest, LAST_BACKUP_FILE, readManifest, verifyFiles } from './manifest.ts';
import { assertNatsCanLoad, assertPulledNatsCanLoad, readNatsRequirement } from './nats-version.ts';
import { restoreOperatorFiles } from './operator-files.ts';
import { formatRankWarning, listBackupRankChanges } from './rank-changes.ts';
import { computeRestoreId, RESTORE_MARK_KEY, RESUME_NOTICE } from './restore-mark.ts';
import { requireRootKey } from './root-keys.ts';
import { isSubscriberInboxStream } from './streams.ts';
import { adviseOnRestoredTrial } from './trial-advice.ts';
import { cleanUpTrialBackup, discardTrialToken } from './trial-cleanup.ts';
import type { TestRestoreResult } from './trial-restore.ts';
import { deleteProtectorFiles, isDroppingRootKeyProtection, writePlainRootKeys } from './unprotect.ts';

type RestoreOptions = {
  /**
   * Whether existing data on the hosts may be moved aside. It has no effect in Kubernetes.
   */
  replace: boolean;
  /** Whether to run a test restore first, and check the message count of each restored stream. */
  verify: boolean;
  /** Asks the operator, and throws unless they agree. */
  confirm(question: string): Promise<void>;
};

/**
 * Installs from colonnade.yaml using the data of a backup, which may come from other hosts or from the other kind of
 * store. Call `announceRestore` first.
 * @throws ColonnadeError `misconfigured` or `unprocessable` before anything is changed; `unavailable`
 */
export async function restoreBackup(
  originalSite: Installation,
  dir: string,
  options: RestoreOptions,
): Promise<{ restored: string } & Partial<TestRestoreResult>> {
  // A restore that fails is run again, and updates the copy then.
  stopWatchingFolder(originalSite);
  const manifest = await readManifest(dir);
  if (isNewerThanCli(originalSite, manifest.version))
    originalSite.print(
      `warning: this is a downgrade: version ${manifest.version} made the backup, and this CLI installs ${originalSite.version}`,
    );
  // Without a protected root key, the bootstrap token cannot stay retired.
  const unprotects = isDroppingRootKeyProtection(originalSite, manifest);
  if (!unprotects) assertBootstrapTokenStaysRetired(originalSite);
  const unprotectedHint = unprotects
    ? '. If only the lost protector needed them, remove its "settings" instead'
    : '';
  const hint = originalSite.config.root_key === undefined ? unprotectedHint : `. ${LOST_PROTECTOR_ADVICE}`;
  requireReferencedFiles(originalSite, `Backups do not include "files", so use your own copy${hint}`);
  warnAboutJobCommandSyntax(originalSite);
  await requireRootKey(originalSite, dir, manifest);
  checkConsoleCertificate(originalSite);
  if (manifest.streams.some(isSubscriberInboxStream) && !originalSite.config.exchange)
    throw new ColonnadeError(
      'misconfigured',
      'the backup has inboxes of subscribers: add "exchange: true" to colonnade.yaml',
    );
  if (!options.verify) await verifyFiles(dir, manifest);
  const testResult = options.verify && (await verifyByTestRestore(originalSite, dir, manifest));
  // This check must never stop a restore. If the estate is unreadable, loading it reports that.
  const rankChanges = await listBackupRankChanges(dir).catch(() => []);
  if (rankChanges.length > 0) originalSite.print(formatRankWarning(rankChanges, manifest));
  const site = unprotects ? await writePlainRootKeys(originalSite, options.confirm) : originalSite;
  await using cleaned = await cleanUpTrialBackup(site, dir, manifest, rankChanges.length > 0);
  await (site.config.kubernetes
    ? restoreInCluster(site, cleaned.dir, manifest, options.verify)
    : restoreOnHosts(site, cleaned.dir, manifest, { ...options, unprotects }));
  if (unprotects) deleteProtectorFiles(site);
  for (const warning of describeMissingFolders(site, listFoldersToRestore(site, manifest)))
    site.print(warning);
  if (testResult) await recordProvenBackup(site, manifest);
  for (const notice of deleteRetiredAdminToken(site)) site.print(notice);
  if (isBootstrapTokenRetired(site))
    site.print('Sign in with "colonnade login", or with the root key: "colonnade deploy login".');
  for (const note of cleaned.notes) site.print(note);
  for (const step of adviseOnRestoredMasters(site, await readBackupMasters(cleaned.dir))) site.print(step);
  for (const step of adviseOnRestoredTrial(site, manifest)) site.print(step);
  for (const step of adviseOnMovedMasters(site)) site.print(step);
  warnAboutOldCa(site);
  await updateFolderCopy(site, 'restored');
  await (site.config.kubernetes
    ? recordInOperatorSecret(site, RESTORE_MARK_KEY, '')
    : clearRestoreMarks(site));
  return { restored: manifest.created_at, ...testResult };
}

async function restoreOnHosts(
  site: Installation,
  dir: string,
  manifest: BackupManifest,
  { replace, verify, unprotects }: RestoreOptions & { unprotects: boolean },
) {
  const { writer: minNatsVersion } = await readNatsRequirement(dir, manifest.streams);
  const release = await runPreflightChecks({ ...site, minNatsVersion }, true);
  assertNatsCanLoad(site, minNatsVersion);
  await using _lock = await lockHosts(site);
  const id = computeRestoreId(site, manifest);
  const records = await readHostRecords(site);
  const partialHosts = listPartlyRestoredHosts(records);
  const isRepeated = records.some(({ restore }) => restore?.id === id);
  // --replace starts over, unless the estate is in an outside MongoDB, where it can't be moved aside.
  const isLoaded =
    isRepeated &&
    partialHosts.length === 0 &&
    records.some(({ hasData }) => hasData) &&
    (site.config.mongodb === undefined ? !replace : await hasEstate(site));
  const keepsEstate = isLoaded || (isRepeated && (await isEstateRestored(site, dir)));
  if (!keepsEstate) await requireEmptyDatabase(site);
  const hostsToClear = replace ? site.hosts : partialHosts;
  if (!isLoaded)
    await Promise.all(
      site.hosts.filter((host) => !hostsToClear.includes(host)).map((host) => requireEmpty(site, host)),
    );
  const installed = replace || isLoaded ? await readInstalledInstances(site) : [];
  if (!unprotects) assertBootstrapTokenStaysRetired(site, installed);
  await installProgramsOrPullImages(site, release);
  await assertPulledNatsCanLoad(site, minNatsVersion);
  discardTrialToken(site, manifest);
  await renewReplacedAdminToken(site, dir);
  createMissingSecrets(site, manifest.sealed_only === true);
  await restoreOperatorFiles(site, dir);
  await verifyRootKeysOnHosts(
    site,
    release,
    site.recoveryKey === undefined ? undefined : LOST_PROTECTOR_ADVICE,
  );
  for (const host of listDroppedHosts(site, installed))
    site.print(
      `warning: ${host} belonged to this installation, and the restore leaves it as it is. Stop its units, and delete ${CONFIG_ROOT} there`,
    );
  // `deploy apply` may finish this restore, and must know whether it is a rehearsal.
  recordProduction(site);
  recordRehearsalDatabase(site);
  if (isLoaded) site.print(RESUME_NOTICE);
  else await beginLoading(site, id, hostsToClear);
  await markHostsAndUploadRelease(site, release);
  await recordRevision(site, records);
  // The first scheduled backup may start before this command ends.
  await saveFolderCopy(site, 'restored').catch(() => {});
  const rollout = { release, installed: isLoaded ? installed : [], replacesCredentials: false };
  await startThirdPartyServers(site, rollout);
  if (!isLoaded) {
    site.print(`restoring the backup of ${manifest.created_at}`);
    await loadBackup(site, dir, manifest, { verify, keepsEstate });
    // The restored backup is the newest one that this folder knows of, unless it has recorded a later one.
    if ((site.secrets.find(LAST_BACKUP_FILE) ?? '') < manifest.created_at)
      site.secrets.put(LAST_BACKUP_FILE, manifest.created_at);
    await markRestoreLoaded(site, id);
  }
  await startServices(site, rollout);
  await installJobs(site, await readInstalledJobs(site), release);
  for (const notice of [...(await cleanUpRootKeys(site)), ...adviseOnUnscheduledJobs(site)])
    site.print(notice);
}

async function requireEmpty(site: Installation, host: string): Promise<void> {
  if (!(await hasState(site, host))) return;
  throw new ColonnadeError(
    'misconfigured',
    `${host} has data already. With --replace, everything stops and that data is moved aside`,
  );
}
