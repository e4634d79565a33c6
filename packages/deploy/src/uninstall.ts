// Removes an installation from its hosts. Unless the data goes too, `apply` brings it back.
import { ColonnadeError } from '@colonnade/contracts';
import { compareSecrets, listInstalledCredentials } from './compare-secrets.ts';
import { TPM_DIR } from './config/root-key.ts';
import type { InstalledCredential } from './credentials.ts';
import { FOLDER_COPY_FILE, FOLDER_COPY_RECORD_FILE } from './folder-copy/names.ts';
import { recordDataDeleted, wasDeployed } from './history/folder-record.ts';
import { HISTORY_FILE } from './history/host-records.ts';
import { buildStopAllScript, STARTED_DIGESTS_DIR } from './hosts/install.ts';
import { listDroppedHosts, readInstalledInstances } from './hosts/installed.ts';
import { findConflicts, INSTALLATION_MARKER_FILE } from './hosts/prepare.ts';
import { CODE_ROOT } from './hosts/release.ts';
import { runOnHost } from './hosts/shell.ts';
import { findUnreachableHosts } from './hosts/unreachable-hosts.ts';
import { filterReachable, type Installation } from './installation.ts';
import { getJobStateDir, JOBS_ROOT } from './jobs/job.ts';
import { lockHosts } from './jobs/lock.ts';
import { CONFIG_ROOT, PARTS, STATE_ROOT } from './parts.ts';

type UninstallOptions = {
  deleteData: boolean;
  /** Asks the operator, and throws unless they agree. */
  confirm(effect: string): Promise<void>;
};

/**
 * These stay with the data. The marker keeps other installations away from it, and the TPM's files spare `apply` the
 * recovery key. The folder of digests is emptied, except for the mark of an unfinished restore.
 */
const KEPT_PATHS = [
  INSTALLATION_MARKER_FILE,
  HISTORY_FILE,
  TPM_DIR,
  STARTED_DIGESTS_DIR,
  ...[FOLDER_COPY_FILE, FOLDER_COPY_RECORD_FILE].map((name) => `${CONFIG_ROOT}/${name}`),
];
/** The names of the accounts and state folders. Scheduled backups are in a folder of their own, which always stays. */
const OWNERS = [...PARTS, 'notify'];
const STATE_DIRS = [...OWNERS, 'replaced-*'].map((name) => `${STATE_ROOT}/${name}`);
const BACKUPS_DIR = getJobStateDir('backup');

const createRefusal = (reason: string): ColonnadeError =>
  new ColonnadeError('misconfigured', `nothing was changed: ${reason}`);

/**
 * Safe to rerun at any point.
 * @returns notes for the operator
 * @throws ColonnadeError `misconfigured` before anything changes; `unavailable`, also if a host had to be skipped
 */
export async function uninstall(originalSite: Installation, options: UninstallOptions): Promise<string[]> {
  rejectKubernetes(originalSite);
  const { deleteData } = options;
  originalSite.print(`checking ${originalSite.hosts.join(', ')}`);
  const site = { ...originalSite, missing: await findUnreachableHosts(originalSite) };
  const hosts = await listOwnHosts(site);
  const installed = await readInstalledInstances(site, hosts);
  const unsaved = deleteData ? [] : listUnsavedCredentials(site, listInstalledCredentials(site, installed));
  if (unsaved.length > 0)
    throw createRefusal(
      `the hosts have the only copy of ${unsaved.join(', ')}. Bring ${site.secrets.path('')} up to date, or run "colonnade deploy recover". If you changed those files on purpose, apply first`,
    );
  for (const host of hosts) await requireNoValuables(site, host, deleteData);
  for (const host of listDroppedHosts(site, installed))
    site.print(
      `warning: ${host} belongs to this installation, but stays as it is unless you list it in "hosts"`,
    );
  const givesUpData = deleteData && wasDeployed(site);
  if (hosts.length > 0) await options.confirm(describeEffect(hosts, deleteData));
  else if (givesUpData)
    await options.confirm('this would give up the lost data, so that "deploy apply" creates an empty estate');
  await using _lock = await lockHosts({ ...site, hosts });
  const notes: string[] = [];
  for (const host of hosts) {
    site.print(`${host}: stopping and removing Colonnade`);
    await runOnHost(site, host, buildUninstallScript(site, host, deleteData));
    if ((await runOnHost(site, host, `ls ${BACKUPS_DIR} 2>/dev/null || true`)) !== '')
      notes.push(`The scheduled backups are still in ${BACKUPS_DIR} on ${host}.`);
  }
  for (const [host, reason] of site.missing)
    throw new ColonnadeError(
      'unavailable',
      `${host} is unreachable (${reason}), so it was not uninstalled. Run this command again when it is back`,
    );
  if (givesUpData) recordDataDeleted(site);
  if (hosts.length === 0) return notes;
  if (site.config.mongodb !== undefined) notes.push('The estate is still in your own MongoDB.');
  return [
    ...notes,
    deleteData
      ? `Keep ${site.secrets.path('')} for as long as you keep backups, because they need its root key.`
      : `The data is still in ${STATE_ROOT}, and needs ${site.secrets.path('')}. "colonnade deploy apply" brings the installation back.`,
  ];
}

function rejectKubernetes({ config: { kubernetes } }: Installation): void {
  if (kubernetes === undefined) return;
  throw createRefusal(
    `in Kubernetes, uninstall with kubectl (docs/operate/uninstall.md#kubernetes).
To keep the data: kubectl -n ${kubernetes} delete cronjobs,jobs,deployments,statefulsets,services --all
To delete the data and the backups on its volumes: kubectl delete namespace ${kubernetes}`,
  );
}

/** @throws ColonnadeError `misconfigured` if a host has another installation */
async function listOwnHosts(site: Installation): Promise<string[]> {
  const ownHosts: string[] = [];
  for (const host of filterReachable(site, site.hosts)) {
    const [conflict] = await findConflicts(site, host, false);
    if (conflict !== undefined) throw createRefusal(conflict);
    if (await runOnHost(site, host, `[ ! -e ${INSTALLATION_MARKER_FILE} ] || echo yes`)) ownHosts.push(host);
    else site.print(`${host}: nothing is installed`);
  }
  return ownHosts;
}

/** Lists the files that `secrets` lacks, or has in another version. `apply` could not tell once the hosts' are gone. */
export function listUnsavedCredentials(
  site: Installation,
  credentials: readonly InstalledCredential[],
): string[] {
  const { has } = site.secrets;
  const { lost, changed } = compareSecrets(site, credentials);
  const isMissing = (name: string) => {
    const key = /^((?:old-)?root-key)(?:\.age)?$/u.exec(name)?.[1];
    return key === undefined ? name.startsWith('masters/') && !has(name) : !has(key) && !has(`${key}.age`);
  };
  return [...new Set([...lost, ...changed, ...credentials.map(({ name }) => name).filter(isMissing)])].sort();
}

/** A host may be the operator's own machine, and a state folder may be a link to a disk that also holds backups. */
async function requireNoValuables(site: Installation, host: string, deleteData: boolean): Promise<void> {
  const dirs = [CODE_ROOT, CONFIG_ROOT, ...(deleteData ? STATE_DIRS : [])];
  const script = buildFindValuablesScript(dirs, JOBS_ROOT);
  const [file] = (await runOnHost(site, host, script)).split('\n');
  if (file)
    throw createRefusal(
      `${host} has an operator's folder or a backup in a place that would be deleted (${file}). Move it elsewhere first`,
    );
}

/** Prints a file of each operator's folder and each backup in `dirs`. A service may delete files during the search. */
export const buildFindValuablesScript = (dirs: readonly string[], jobsDir: string): string =>
  `{ find ${dirs.map((dir) => `${dir}/`).join(' ')} -path ${jobsDir} -prune -o \\( -path '*/secrets/operator.nk' -o -name backup.json -o -name 'colonnade-*.tar.age' \\) -print 2>/dev/null || true; }`;

function describeEffect(hosts: readonly string[], deleteData: boolean): string {
  const effect = `this would stop Colonnade on ${hosts.join(', ')} and remove it, so that Salt gets no pillars`;
  return deleteData
    ? `${effect}, and permanently delete its data, keys and audit log there. Backups stay`
    : `${effect}. Its data and backups stay`;
}

/**
 * Deletes the marker last, so that a second run still recognizes the host. An interrupted run may still be at work
 * there, so a step may fail if its target has disappeared.
 */
export function buildUninstallScript(site: Installation, host: string, deleteData: boolean): string {
  const listFolders = `for dir in ${STATE_DIRS.join(' ')}`;
  const exclusions = KEPT_PATHS.map((file) => `! -path ${file}`).join(' ');
  // A state folder may be a mount point or a symlink.
  const deleteDataScript = `${listFolders}; do
  [ ! -d $dir ] || { find $dir/ -mindepth 1 -delete || [ ! -d $dir ]; rmdir $dir 2>/dev/null || true; }
done
rm -rf ${KEPT_PATHS.toReversed().join(' ')}
rmdir ${CONFIG_ROOT} ${STATE_ROOT} 2>/dev/null || true`;
  return [
    buildStopAllScript(site, host),
    // Without these digests, `apply` hands each state folder to its new account.
    `rm -f ${STARTED_DIGESTS_DIR}/*`,
    // The next account to be created may get a deleted one's ID, and must not inherit its files.
    `${listFolders}; do [ ! -d $dir ] || chown -hR 0:0 $dir/ || [ ! -d $dir ]; done`,
    `if command -v systemctl >/dev/null; then\n${REMOVE_UNITS_AND_ACCOUNTS_SCRIPT}\nfi`,
    `find ${CONFIG_ROOT}/ -mindepth 1 -maxdepth 1 ${exclusions} -exec rm -rf {} + || [ ! -d ${CONFIG_ROOT} ]`,
    `rm -rf ${CODE_ROOT}`,
    ...(deleteData ? [deleteDataScript] : []),
  ].join('\n');
}

/** The description tells our units from those that an operator has given a similar name. */
const REMOVE_UNITS_AND_ACCOUNTS_SCRIPT = `for file in $(grep -ls '^Description=Colonnade: ' /etc/systemd/system/colonnade-*.service); do
  systemctl disable --quiet --now \${file##*/} || [ ! -e $file ]; rm -f $file
done
systemctl daemon-reload; systemctl reset-failed 'colonnade-*'
for account in ${OWNERS.map((name) => `colonnade-${name}`).join(' ')}; do
  rm -f /etc/sysusers.d/$account.conf
  ! grep -q "^$account:" /etc/passwd || userdel $account || ! grep -q "^$account:" /etc/passwd || exit 1
  ! grep -q "^$account:" /etc/group || groupdel $account || ! grep -q "^$account:" /etc/group || exit 1
done`;
