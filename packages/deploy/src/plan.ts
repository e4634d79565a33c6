// Works out what `apply` will do, from colonnade.yaml, the secrets and the state of the hosts.

import { cpSync, existsSync, readdirSync } from 'node:fs';
import { ColonnadeError } from '@colonnade/contracts';
import { assertNoPartialRestore } from './backup/restore-mark.ts';
import { listMastersLosingKey } from './bridge-key-usage.ts';
import { requirePreviousCaStepApplied } from './ca-rotation.ts';
import { compareSecrets, listInstalledCredentials } from './compare-secrets.ts';
import { keepKnownAddresses } from './config/hosts-file.ts';
import { readOperatorFiles } from './config/operator-files.ts';
import { checkConsoleCertificate } from './console-certificate.ts';
import { requireProofForHostKeys, requireRecoveryKeyProof } from './folder-copy/proof.ts';
import { checkGrowth, runGrowthPreflight } from './grow/checks.ts';
import { findGrowth, type Growth, getGrowthCopyDir, isMovingData } from './grow/plan.ts';
import { assertAdminTokenNotReplaced, assertDataNotLost, compareWithHosts } from './history/compare.ts';
import { type HostRecord, readHostRecords } from './history/host-records.ts';
import { assertAuditLogHostsNotSwapped } from './hosts/audit-roles.ts';
import { assertNewRunnersCanTakeOver } from './hosts/hooks.ts';
import { computeDesiredInstanceState, type DesiredInstanceState } from './hosts/install.ts';
import {
  findInstalledInstance,
  type InstalledInstance,
  listDroppedHosts,
  listProxyPeerHosts,
  listSurplusInstances,
  readInstalledInstances,
} from './hosts/installed.ts';
import { warnAboutPlacement } from './hosts/placement-risks.ts';
import { createMissingSecrets, runPreflightChecks } from './hosts/prepare.ts';
import { listHostsWithoutRelease, type ReleaseLocation } from './hosts/release.ts';
import { recordUnreachableHosts } from './hosts/unreachable-hosts.ts';
import { warnAboutNewIdentityIssuer } from './identity-issuer.ts';
import {
  filterReachable,
  getInstanceName,
  type Installation,
  isStateless,
  listHostsRunningPart,
  listInstances,
} from './installation.ts';
import { checkJobCommandSyntax } from './jobs/command-syntax.ts';
import { type InstalledJob, listJobChanges, readInstalledJobs } from './jobs/install.ts';
import { JOB_NAMES } from './jobs/job.ts';
import { listJobHosts } from './jobs/list.ts';
import { extractOperatorFiles, reportLostOperatorFiles } from './lost-operator-files.ts';
import { listMastersRejectingNewCertificates, warnAboutOldCa } from './master-trust.ts';
import { assertNoMasterLockedOut } from './masters.ts';
import { isService, type Part, THIRD_PARTY_SERVERS } from './parts.ts';
import { requireReferencedFiles } from './referenced-files.ts';
import { warnAboutRehearsal } from './rehearsal.ts';
import { renewSecrets, requireRenewableSecrets } from './renew.ts';
import { listLeftoverPlainKeys } from './root-key/protect.ts';
import { openSecrets } from './secrets.ts';
import { assertExternalDatabaseMatchesHosts } from './servers/external-mongodb.ts';
import { getProgramFolder, SHIPPED_PROGRAMS_ROOT } from './shipped/pins.ts';
import { listPendingUploads } from './shipped/upload.ts';
import { warnIfSaltRejectsCa } from './strict-ca.ts';
import { createTempDir } from './temp-dir.ts';
import type { FileMap } from './text.ts';
import { checkBootstrapTokenRetirement, listRetiredAdminTokenFiles } from './token-retirement.ts';
import { checkUpgrade } from './upgrade/checks.ts';
import { findNewlyGatedMasters, type GatedMasters } from './upgrade/gated-masters.ts';
import {
  assertNoDowngrade,
  findRunningServices,
  planUpgrade,
  type Upgrade,
  warnAboutUninstalledData,
} from './upgrade/plan.ts';

export type DeploymentPlan = {
  release: ReleaseLocation;
  installed: readonly InstalledInstance[];
  jobs: readonly InstalledJob[];
  records: readonly HostRecord[];
  upgrade: Upgrade | undefined;
  /** Set if a single host becomes a cluster. */
  growth?: Growth | undefined;
  /** The masters that the upgrade makes subject to the hooks' vetoes. */
  gatedMasters?: GatedMasters | undefined;
  /** Effects that the operator has been warned of, and must confirm. */
  doubtfulEffects: readonly string[];
  /** The files in `secrets` to regenerate. */
  renewed: readonly string[];
  /** The files in `secrets` whose value on the hosts will change, including the renewed ones. */
  replaced: readonly string[];
  /** Hosts that are no longer in colonnade.yaml. */
  droppedHosts: readonly string[];
  /** Hosts whose audit log stops, and is then left out of searches and backups. */
  abandonedLogs: readonly string[];
  /** Masters that cannot verify the new Redis certificates. */
  mastersLosingTrust: readonly string[];
  /** Masters that may still use a bridge key that the mergers will no longer have. */
  mastersLosingKey: readonly string[];
  /** Servers that will briefly lose their majority, because they restart while one of the three members is down. */
  interruptedServers: readonly string[];
};

/** @throws ColonnadeError `misconfigured` for a Kubernetes installation */
export function rejectIfKubernetes(site: Installation): void {
  if (!site.config.kubernetes) return;
  throw new ColonnadeError(
    'misconfigured',
    'this command needs "hosts". With Kubernetes, run "colonnade deploy files DIR", then "kubectl apply -k DIR"',
  );
}

/**
 * Inspects the hosts without changing anything.
 * @param renewed the files in `secrets` to regenerate
 * @throws ColonnadeError `misconfigured`, including when the folder lacks a credential that the hosts use or a file
 * that colonnade.yaml refers to
 */
export async function planDeployment(
  site: Installation,
  renewed: readonly string[] = [],
): Promise<DeploymentPlan> {
  rejectIfKubernetes(site);
  checkJobCommandSyntax(site);
  await requireRecoveryKeyProof(site);
  site.print(`checking ${site.hosts.join(', ')}`);
  await recordUnreachableHosts(site);
  const growth = await findGrowth(site);
  const movesData = isMovingData(growth);
  const release = await (movesData ? runGrowthPreflight(site) : runPreflightChecks(site));
  const records = await readHostRecords(site);
  if (growth === undefined) for (const { restore, host } of records) assertNoPartialRestore(restore, host);
  assertNoDowngrade(site, records);
  await requireProofForHostKeys(site);
  const installed = await readInstalledInstances(site);
  checkConsoleCertificate(site, installed);
  assertNewHostsReachable(site, installed);
  assertMoveTargetsReachable(site, installed);
  const hasData = records.some((record) => record.hasData);
  if (!movesData) await assertExternalDatabaseMatchesHosts(site, installed, renewed, hasData);
  if (growth?.phase !== 'loading') assertDataNotLost(site, records);
  keepKnownAddresses(site, installed);
  assertAuditLogHostsNotSwapped(site, installed);
  await assertNewRunnersCanTakeOver(site, installed);
  await checkBootstrapTokenRetirement(site, renewed, installed);
  if (!renewed.includes('admin-token')) assertAdminTokenNotReplaced(site, records);
  const credentials = listInstalledCredentials(site, installed);
  requireRenewableSecrets(
    site.secrets,
    renewed,
    credentials.map(({ name }) => name),
  );
  requirePreviousCaStepApplied(site.secrets, renewed, credentials);
  const { lost, changed, notes } = compareSecrets(site, credentials);
  const missing = lost.filter((name) => !renewed.includes(name));
  if (missing.length > 0) {
    throw new ColonnadeError(
      'misconfigured',
      `nothing was changed: the hosts use files that are missing in ${site.secrets.path('')}: ${missing.join(', ')}. Restore them, or run "colonnade deploy recover"`,
    );
  }
  for (const { name, outcome } of notes)
    if (!renewed.includes(name)) site.print(`${site.secrets.path(name)} is missing: ${outcome}`);
  requireReferencedFiles(
    site,
    'Add them, or correct the names. "colonnade deploy recover" fetches any that the hosts still have',
  );
  // The jobs are installed last, so refuse their files now.
  for (const name of JOB_NAMES) if (listJobHosts(site, name).length > 0) readOperatorFiles(site, name);
  reportLostOperatorFiles(site, installed);
  await assertNoMasterLockedOut(site, credentials);
  const replaced = [...new Set([...changed, ...renewed])];
  const running = await findRunningServices(site, records);
  // While the copy is loaded, the hosts have no services to tell their release by.
  const upgrade =
    growth?.phase === 'loading' ? undefined : planUpgrade(site, { records, installed, replaced, running });
  if (growth)
    await checkGrowth(site, growth, { records, installed, replaced, isUpgrade: upgrade !== undefined });
  // Growing installs every process again, and takes its data along.
  const kept = movesData ? [] : installed;
  const uncheckedEffects = await checkUpgrade(site, upgrade);
  const issuerEffects = warnAboutNewIdentityIssuer(site, installed);
  warnAboutOldCa(site);
  warnIfSaltRejectsCa(site);
  await warnAboutPlacement(site, kept);
  const droppedHosts = listDroppedHosts(site, installed);
  const mastersLosingTrust = listMastersRejectingNewCertificates(site, renewed);
  const mastersLosingKey = await listMastersLosingKey(site, installed, renewed);
  const abandonedLogs = listSurplusInstances(site, kept).flatMap(({ part, host }) =>
    part === 'audit-sink' ? host : [],
  );
  const findings = compareWithHosts(site, records, [...lost, ...changed]);
  for (const { warning } of findings) site.print(`warning: ${warning}`);
  warnAboutRehearsal(site);
  const plan = {
    release,
    installed,
    jobs: movesData ? [] : await readInstalledJobs(site),
    records,
    upgrade,
    growth,
    gatedMasters: upgrade && (await findNewlyGatedMasters(site, installed)),
    doubtfulEffects: [
      ...(growth?.phase === 'copying'
        ? [`pause writes and Salt's pillars while the data of ${site.hosts[0]} moves to the cluster`]
        : []),
      ...findings.map(({ effect }) => effect),
      ...warnAboutUninstalledData(site, records),
      ...uncheckedEffects,
      ...issuerEffects,
    ],
    renewed,
    replaced,
    droppedHosts,
    abandonedLogs,
    mastersLosingTrust,
    mastersLosingKey,
    interruptedServers: [],
  };
  return { ...plan, interruptedServers: await listInterruptedServers(site, plan) };
}

/**
 * Checks that all new hosts are reachable. Only installed hosts can be skipped, because a new name that does not
 * respond may be a typo.
 */
function assertNewHostsReachable({ missing }: Installation, installed: readonly InstalledInstance[]): void {
  for (const [host, reason] of missing) {
    if (listProxyPeerHosts(installed).includes(host)) continue;
    throw new ColonnadeError(
      'misconfigured',
      `nothing was changed: ${host}: ${reason} ("ssh ${host}" must work without prompting)`,
    );
  }
}

/**
 * @throws ColonnadeError `misconfigured` if a service would move from a reachable host to hosts that are all
 * unreachable
 */
export function assertMoveTargetsReachable(
  site: Installation,
  installed: readonly InstalledInstance[],
): void {
  for (const { part, host } of listSurplusInstances(site, installed)) {
    const desiredHosts = listHostsRunningPart(site, part);
    if (!isService(part) || filterReachable(site, desiredHosts).length > 0) continue;
    throw new ColonnadeError(
      'misconfigured',
      `nothing was changed: ${part} would stop on ${host} and could not start on ${desiredHosts.join(' or ')}. Add a reachable host to instances.${part}`,
    );
  }
}

async function listInterruptedServers(site: Installation, plan: DeploymentPlan): Promise<string[]> {
  if (!listHostsRunningPart(site, 'nats').some((host) => site.missing.has(host))) return [];
  const restarts = (await listDeploymentChanges(site, plan)).filter(({ change }) =>
    change.startsWith('restart'),
  );
  return THIRD_PARTY_SERVERS.filter((part) => restarts.some(({ what }) => what === part));
}

/** Returns what the operator must confirm, or undefined if the plan puts nothing at risk. */
export function buildConfirmationPrompt({
  doubtfulEffects,
  replaced,
  droppedHosts,
  abandonedLogs,
  mastersLosingTrust,
  mastersLosingKey,
  interruptedServers,
}: DeploymentPlan): string | undefined {
  const steps = [...doubtfulEffects];
  if (replaced.length > 0)
    steps.push(`replace ${replaced.join(', ')} on the hosts, which can interrupt the installation`);
  if (droppedHosts.length > 0) steps.push(`stop ${droppedHosts.join(', ')} and delete Colonnade there`);
  if (abandonedLogs.length > 0)
    steps.push(`leave the audit records on ${abandonedLogs.join(', ')} out of searches and backups`);
  if (mastersLosingTrust.length > 0)
    steps.push(
      `give Redis a certificate that ${mastersLosingTrust.join(', ')} cannot check without the new ca.crt`,
    );
  if (mastersLosingKey.length > 0)
    steps.push(
      `drop a bridge key that ${mastersLosingKey.join(', ')} may still need to get pillars (update the masters first)`,
    );
  if (interruptedServers.length > 0)
    steps.push(
      `restart ${interruptedServers.join(', ')} while a host is missing, which interrupts the installation`,
    );
  return steps.length > 0 ? steps.join(', and ') : undefined;
}

export type DeploymentChange = { where: string; what: string; change: string };

/**
 * Lists a plan's changes in the order that `apply` makes them. New secrets are created in a temporary copy of the
 * folder.
 */
export async function listDeploymentChanges(
  realSite: Installation,
  plan: DeploymentPlan,
): Promise<DeploymentChange[]> {
  await using copy = await createTempDir();
  if (existsSync(realSite.secrets.path('')))
    cpSync(realSite.secrets.path(''), copy.dir, { recursive: true, dereference: true });
  const site = { ...realSite, secrets: openSecrets(copy.dir, true) };
  renewSecrets(site.secrets, plan.renewed);
  createMissingSecrets(site);
  const installed = isMovingData(plan.growth) ? [] : plan.installed;
  const processChanges = listProcessChanges(site, { ...plan, installed });
  const created = readdirSync(copy.dir).filter(
    (name) => !name.startsWith('.') && !realSite.secrets.has(name) && !plan.replaced.includes(name),
  );
  return [
    ...listUpgradeChanges(plan),
    ...created.map((what) => ({ where: 'secrets', what, change: 'create' })),
    ...plan.replaced.map((what) => ({ where: 'secrets', what, change: 'replace on the hosts (asks first)' })),
    ...plan.droppedHosts.map((where) => ({
      where,
      what: 'all parts',
      change: 'stop and delete (asks first)',
    })),
    ...plan.mastersLosingTrust.map((where) => ({
      where,
      what: 'ca.crt',
      change: 'cannot check the new certificate of Redis (asks first)',
    })),
    ...plan.mastersLosingKey.map((where) => ({
      where,
      what: 'bridge_key',
      change: 'may still use a key that is being dropped (asks first)',
    })),
    ...listPendingUploads(site).map((upload) => ({
      where: upload.host,
      what: `${SHIPPED_PROGRAMS_ROOT}/${getProgramFolder(upload)}`,
      change: 'unpack',
    })),
    ...(await listHostsWithoutRelease(site, plan.release)).map((where) => ({
      where,
      what: plan.release.folder,
      change: 'unpack',
    })),
    ...listGrowthChanges(site, plan),
    ...processChanges,
    ...listSurplusInstances(site, installed).map((instance) => ({
      where: instance.host,
      what: getInstanceName(instance),
      change: describeRemoval(instance.part),
    })),
    ...listJobChanges(site, plan.jobs, plan.release),
    ...[...listLeftoverPlainKeys(realSite), ...listRetiredAdminTokenFiles(realSite)].map((what) => ({
      where: 'secrets',
      what,
      change: 'delete',
    })),
  ];
}

function listUpgradeChanges({ upgrade }: DeploymentPlan): DeploymentChange[] {
  if (upgrade === undefined) return [];
  const stop = { where: 'all hosts', what: 'all services', change: 'stop until the upgrade is done' };
  const backup = { where: 'this machine', what: upgrade.backup.dir, change: 'create a backup' };
  return [...(upgrade.stopsServices ? [stop] : []), ...(upgrade.isResumed ? [] : [backup])];
}

function listGrowthChanges(site: Installation, { growth }: DeploymentPlan): DeploymentChange[] {
  if (!isMovingData(growth)) return [];
  const where = String(site.hosts[0]);
  const stop = { where, what: 'all services', change: 'stop until the cluster is ready (asks first)' };
  const change = `copy to the cluster, by way of ${getGrowthCopyDir(site)}`;
  return [...(growth?.phase === 'copying' ? [stop] : []), { where, what: 'all data', change }];
}

function listProcessChanges(
  site: Installation,
  { installed, release }: Pick<DeploymentPlan, 'installed' | 'release'>,
): DeploymentChange[] {
  return filterReachable(site, listInstances(site)).flatMap((instance) => {
    const current = findInstalledInstance(installed, instance);
    const change = describeInstanceChange(
      computeDesiredInstanceState(site, instance, release, current),
      current,
    );
    return change === undefined ? [] : { where: instance.host, what: getInstanceName(instance), change };
  });
}

/** Whether the reachable hosts already match colonnade.yaml. The secrets must exist. */
export const isUpToDate = (site: Installation, plan: DeploymentPlan): boolean =>
  [
    plan.droppedHosts,
    listSurplusInstances(site, plan.installed),
    listProcessChanges(site, plan),
    listJobChanges(site, plan.jobs, plan.release),
  ].every(({ length }) => length === 0);

function describeRemoval(part: Part): string {
  if (part === 'crypto-kms') return 'remove, and delete its copy of the keys';
  return isStateless(part) ? 'remove' : 'remove; its data stays';
}

/** The operator never sees these files, which `deploy` generates from colonnade.yaml. */
const SETTINGS_FILES = ['start', 'sign-in'];

/** Describes what `apply` will do to a process, or returns undefined if nothing changes. */
export function describeInstanceChange(
  { files, digest: desiredDigest, canReload }: DesiredInstanceState,
  current: InstalledInstance | undefined,
): string | undefined {
  if (current === undefined) return 'install';
  const desiredFiles = keyByOperatorPaths({ ...current, files });
  const currentFiles = keyByOperatorPaths(current);
  const changed = Object.keys(desiredFiles).filter((name) => desiredFiles[name] !== currentFiles[name]);
  const removed = Object.keys(currentFiles).filter((name) => !Object.hasOwn(desiredFiles, name));
  if (current.started === desiredDigest)
    return changed.length + removed.length > 0 ? `update ${[...changed, ...removed].join(', ')}` : undefined;
  if (canReload)
    return `reload: its ${changed.some((name) => name.endsWith('.crt')) ? 'certificate' : 'rights'} changed`;
  const changedLabels = new Set(
    changed.map((name) => (SETTINGS_FILES.includes(name) ? 'its settings' : name)),
  );
  const reasons = Object.entries({ changed: [...changedLabels], removed }).flatMap(([verb, names]) =>
    names.length > 0 ? `${names.join(', ')} ${verb}` : [],
  );
  return `restart: ${reasons.join('; ') || 'its release or unit changed'}`;
}

/** Returns a process's files, with the operator's files under their paths relative to colonnade.yaml. */
function keyByOperatorPaths(instance: InstalledInstance): FileMap {
  const operatorFiles = extractOperatorFiles(instance);
  return Object.fromEntries(
    Object.entries(instance.files).map(([file, text]) => [operatorFiles.get(file)?.name ?? file, text]),
  );
}
