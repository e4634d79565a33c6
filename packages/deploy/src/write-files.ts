import { existsSync, globSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { buildInstanceFiles } from './config/files.ts';
import { checkConsoleCertificate } from './console-certificate.ts';
import { createFirstInstallSecrets } from './first-install.ts';
import { getHostRuntime } from './hosts/install.ts';
import { CODE_ROOT } from './hosts/release.ts';
import { warnAboutNewIdentityIssuerInFiles } from './identity-issuer.ts';
import { type Installation, listInstances } from './installation.ts';
import { checkJobCommandSyntax } from './jobs/command-syntax.ts';
import { buildJobFiles } from './jobs/files.ts';
import { getJobAccountFile, getJobDir, getJobUnitPath, HOST_JOB_NAMES } from './jobs/job.ts';
import { adviseOnUnscheduledJobs, listHostJobs } from './jobs/list.ts';
import { listRepairJobs } from './jobs/repair.ts';
import { adviseOnRenewedMasterPasswords } from './master-password.ts';
import { warnAboutOldCa } from './master-trust.ts';
import { getConfigDir, SERVICES } from './parts.ts';
import { keepNewerPreviousImages } from './previous-images.ts';
import { listMissingReferencedFiles } from './referenced-files.ts';
import { assertRehearsalOwnsDatabase, recordProduction } from './rehearsal.ts';
import { getRootKeyId, hasRootKey, listRootKeyIds, ROOT_KEY_NAMES } from './root-key/keys.ts';
import { assertRootKeysMatchConfig, protectRootKeys } from './root-key/protect.ts';
import { buildKubernetesFiles, GITOPS_DIR } from './runtimes/kubernetes/files.ts';
import { removeDroppedJobs } from './runtimes/kubernetes/jobs.ts';
import { warnAboutPreviousKeys } from './runtimes/kubernetes/root-key.ts';
import { readRecordedRootKeyIds } from './runtimes/kubernetes/secrets.ts';
import {
  assertRootKeyNotLost,
  isRootKeyNotYetUsed,
  UNUSED_KEY_ID_FILE,
  withLostSecretGuard,
} from './secret-tracking.ts';
import { writePrivateFile } from './secrets.ts';
import { warnIfSaltRejectsCa } from './strict-ca.ts';
import { type FileMap, prefixPaths } from './text.ts';

const GITIGNORE_ALL = '# Written by "colonnade deploy files". These files hold secrets.\n*\n';
/** This file gets committed too, so that a clone without `secrets` is not taken for a new installation. */
const GITIGNORE_SECRETS = `# Written by "colonnade deploy files". Only ${GITOPS_DIR} is free of secrets.\n/*\n!/.gitignore\n!/${GITOPS_DIR}/\n`;

/**
 * Writes a kustomization, or a folder for each host, without contacting any host.
 * @param renewed the files in `secrets` to regenerate
 * @returns the number of files
 * @throws ColonnadeError `misconfigured`, including for a folder that has unrelated files
 */
export function writeDeploymentFiles(
  site: Installation,
  dir: string,
  renewed: readonly string[] = [],
): number {
  const gitignoreFile = path.join(dir, '.gitignore');
  const isGenerated =
    existsSync(gitignoreFile) &&
    [GITIGNORE_ALL, GITIGNORE_SECRETS].includes(readFileSync(gitignoreFile, 'utf8').replaceAll('\r', ''));
  if (!isGenerated && existsSync(dir) && readdirSync(dir).length > 0) {
    throw new ColonnadeError('misconfigured', `${dir} has other files: name a new folder`);
  }
  const { kubernetes } = site.config;
  checkJobCommandSyntax(site);
  assertRehearsalOwnsDatabase(site);
  assertRootKeyNotLost(site, isGenerated);
  assertRootKeysMatchConfig(site);
  checkConsoleCertificate(site);
  const isNew = isRootKeyNotYetUsed(site) || !ROOT_KEY_NAMES.some((name) => hasRootKey(site, name));
  // Create the root key first, so that a failed first run does not look like a lost key.
  protectRootKeys(site);
  const keyId = getRootKeyId(site);
  assertWrittenWithOwnKey(site, path.join(dir, GITOPS_DIR));
  // On hosts, `deploy apply` may put the key to use before this command runs again.
  if (isNew && kubernetes !== undefined) site.secrets.put(UNUSED_KEY_ID_FILE, keyId);
  if (isNew)
    site.print(
      `Creating a new installation, with a new root key in ${site.secrets.path('')}. If you meant to change an existing one, do not use these files: run this command next to its "secrets" folder.`,
    );
  const upgrade = isNew ? { site, notes: [] } : keepNewerPreviousImages(site, dir);
  const files = withLostSecretGuard(site, renewed, () => {
    createFirstInstallSecrets(site.secrets);
    // No configuration file uses this password, but `deploy provision` does.
    if (site.hosts.length > 1) site.secrets.get('mongodb-admin');
    return Object.entries(
      kubernetes === undefined
        ? buildHostFiles(upgrade.site)
        : buildKubernetesFiles(upgrade.site, kubernetes),
    );
  });
  warnAboutNewIdentityIssuerInFiles(site, dir);
  if (kubernetes !== undefined) removeDroppedJobs(site, [dir, path.join(dir, GITOPS_DIR)]);
  writePrivateFile(gitignoreFile, kubernetes === undefined ? GITIGNORE_ALL : GITIGNORE_SECRETS);
  // An earlier run may have left services that have moved, or credentials that the hosts no longer get.
  const services = SERVICES.flatMap((service) => [
    `*${getConfigDir(service)}`,
    `*/etc/systemd/system/colonnade-${service}*.service`,
  ]);
  const jobs = HOST_JOB_NAMES.flatMap((name) =>
    [
      getJobDir(name),
      getJobUnitPath(name, 'service'),
      getJobUnitPath(name, 'timer'),
      getJobAccountFile(name),
    ].map((file) => `*${file}`),
  );
  for (const name of globSync([...services, ...jobs, `${GITOPS_DIR}/*.yaml`], { cwd: dir }))
    rmSync(path.join(dir, name), { recursive: true });
  for (const [name, text] of files) writePrivateFile(path.join(dir, name), text);
  site.secrets.remove(UNUSED_KEY_ID_FILE);
  recordProduction(site);
  for (const note of [
    ...upgrade.notes,
    ...adviseOnUnscheduledJobs(site),
    ...adviseOnRenewedMasterPasswords(renewed),
  ])
    site.print(note);
  if (kubernetes !== undefined && !isNew) warnAboutPreviousKeys(site);
  warnAboutOldCa(site);
  warnIfSaltRejectsCa(site);
  // Only warn, because the operator's own tools may supply the file.
  for (const name of listMissingReferencedFiles(site))
    site.print(`warning: colonnade.yaml names ${name}, which is missing`);
  return files.length;
}

/** @throws ColonnadeError `misconfigured` if the manifests in the folder belong to another installation */
function assertWrittenWithOwnKey(site: Installation, gitops: string): void {
  const file = path.join(gitops, 'crypto-kms.yaml');
  if (!existsSync(file)) return;
  const id = /secretName: ["']?crypto-kms-(\w+)/u.exec(readFileSync(file, 'utf8'))?.[1];
  if (id === undefined || [...readRecordedRootKeyIds(site), ...listRootKeyIds(site)].includes(id)) return;
  throw new ColonnadeError(
    'misconfigured',
    `${gitops} was written with another root key (${id}), which ${site.secrets.path('')} has no record of, so it was left as it is. Run this command next to that installation's "secrets" folder, or name a new folder. To replace those files, delete ${gitops} first`,
  );
}

function buildHostFiles(site: Installation): FileMap {
  const folders = listInstances(site).flatMap((instance) => [
    prefixPaths(instance.host + getConfigDir(instance.part), buildInstanceFiles(site, instance)),
    prefixPaths(instance.host, getHostRuntime(site, instance.host).files(instance, CODE_ROOT)),
  ]);
  const jobs = [...listHostJobs(site, CODE_ROOT), ...listRepairJobs(site)].map((job) => {
    const { files, units } = buildJobFiles(site, job, CODE_ROOT);
    return prefixPaths(job.host, { ...files, ...units });
  });
  return Object.assign({}, ...folders, ...jobs);
}
