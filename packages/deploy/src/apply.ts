import { UPGRADE_ORDER } from '@colonnade/contracts/handover';
import { STATE_FOLDER_SERVICES } from './backup/manifest.ts';
import { assertNoPartialRestore, parseRestoreMark, RESTORE_MARK_KEY } from './backup/restore-mark.ts';
import { hasEncryptedBackups } from './backup/schema.ts';
import { BRIDGE_KEY_FILE } from './bridge-keys.ts';
import { adviseOnCaRotation } from './ca-rotation.ts';
import { writeCliAndPrometheusConfigs } from './client-configs.ts';
import { deleteHostCopies } from './folder-copy/store.ts';
import { saveFolderCopy, updateFolderCopy } from './folder-copy/update.ts';
import { deleteGrowthCopy } from './grow/copy.ts';
import { adviseOnGrownMasters, isMovingData } from './grow/plan.ts';
import {
  assertNotGrownMeanwhile,
  clearHostsForCluster,
  loadIntoCluster,
  startFirstRedis,
} from './grow/switch.ts';
import { recordDeployed, wasDeployed } from './history/folder-record.ts';
import { clearRestoreMarks, recordRevision } from './history/host-records.ts';
import { dropHost, wasNatsClusterMember } from './hosts/drop.ts';
import { getHostRuntime, STARTED_DIGESTS_DIR, uninstallInstance } from './hosts/install.ts';
import { listSurplusInstances, readInstalledInstances } from './hosts/installed.ts';
import {
  createMissingSecrets,
  installProgramsOrPullImages,
  markHostsAndUploadRelease,
} from './hosts/prepare.ts';
import { runOnHost } from './hosts/shell.ts';
import { adviseOnUnreachableHosts } from './hosts/unreachable-hosts.ts';
import {
  filterReachable,
  getInstanceName,
  type Installation,
  type Instance,
  isSameInstance,
  listHostsRunningPart,
  listInstances,
  usesSqlite,
} from './installation.ts';
import { installJobs, removeSurplusJobs } from './jobs/install.ts';
import { adviseOnUnscheduledJobs } from './jobs/list.ts';
import { lockHosts } from './jobs/lock.ts';
import { signInAsDoctor } from './key-sign-ins.ts';
import { adviseOnRenewedMasterPasswords } from './master-password.ts';
import { isService, type Part, SERVICES, THIRD_PARTY_SERVERS } from './parts.ts';
import { type DeploymentPlan, isUpToDate } from './plan.ts';
import { recordProduction } from './rehearsal.ts';
import { renewSecrets } from './renew.ts';
import { retryWithProgress } from './retry.ts';
import { type RolloutContext, rollOut, startTogether } from './roll-out.ts';
import { adviseOnSafeCopy } from './root-key/advice.ts';
import { cleanUpRootKeys, verifyRootKeysOnHosts } from './root-key/hosts.ts';
import { hasRootKey } from './root-key/keys.ts';
import { requireExternalMongodbUsers } from './servers/external-mongodb.ts';
import { callApi, findApiUrl } from './servers/http.ts';
import { initiateReplicaSet, provisionMongodb } from './servers/mongodb.ts';
import { fetchInstallationFaults, provisionStreams } from './servers/nats.ts';
import { syncRedisUsers, syncSentinelClientAcl } from './servers/redis.ts';
import { replaceLostHostWithSpare } from './servers/spare.ts';
import { verifyNewIssuers } from './sign-in-issuers.ts';
import { deleteRetiredAdminToken } from './token-retirement.ts';
import { backUpBeforeUpgrade, describeWayBack } from './upgrade/backup.ts';
import { clearUpgradeMarks, writeUpgradeMarks } from './upgrade/mark.ts';
import { stopServices } from './upgrade/stop-services.ts';

/** Every process that uses one of these secrets must have the same value, so a change restarts them all at once. */
const PART_BY_SHARED_SECRET: Readonly<Record<string, Part>> = {
  'nats-routes': 'nats',
  'exchange-routes': 'exchange',
  'mongodb-members': 'mongodb',
  'redis-admin': 'redis',
  'redis-replica': 'redis',
  sentinel: 'sentinel',
};

/**
 * When one of these parts moves, its old process stops first, because two processes would split one stream of events.
 * Other parts start their new process first.
 */
const STOP_FIRST: readonly Part[] = ['exchange', ...STATE_FOLDER_SERVICES];

/**
 * Installs, changes or upgrades the hosts to match colonnade.yaml. Safe to rerun at any point.
 * @returns the remaining steps for the operator
 * @throws ColonnadeError `misconfigured`; `unavailable` for the first process that does not become ready
 */
export async function applyPlan(site: Installation, plan: DeploymentPlan): Promise<string[]> {
  const { release, replaced, upgrade, growth } = plan;
  // Growing installs every process again.
  const installed = isMovingData(growth) ? [] : plan.installed;
  // Until the hosts are marked for the upgrade, a failure starts the installed services again.
  await using restarter = new AsyncDisposableStack();
  if (upgrade?.stopsServices) await stopServices(site, installed, upgrade.isResumed ? undefined : restarter);
  // This comes before the lock, which the backup takes too.
  if (upgrade?.isResumed === false) await backUpBeforeUpgrade(site, upgrade, installed);
  if (upgrade) site.print(describeWayBack(upgrade));
  await removeSurplusJobs(site, plan.jobs);
  await using _lock = await lockHosts(site);
  await assertNotGrownMeanwhile(site, growth);
  await installProgramsOrPullImages(site, release);
  renewSecrets(site.secrets, plan.renewed);
  const isDeployed = wasDeployed(site);
  createMissingSecrets(site);
  recordDeployed(site, isDeployed);
  await verifyRootKeysOnHosts(site, release);
  await verifyNewIssuers(site, release, plan.installed);
  const growthMark =
    growth && isMovingData(growth)
      ? await clearHostsForCluster(site, growth, plan.installed, release)
      : undefined;
  const cleanupSteps: string[] = [];
  // Drop these hosts before updating the proxies, whose files are the only record of them.
  for (const host of plan.droppedHosts) {
    const cleanupStep = await dropHost(site, host, installed);
    if (cleanupStep === undefined) continue;
    // Also print these instructions now, because a later step may fail.
    site.print(cleanupStep);
    cleanupSteps.push(cleanupStep);
  }
  await markHostsAndUploadRelease(site, release);
  if (upgrade) await writeUpgradeMarks(site, { from: upgrade.from, to: upgrade.to, backup: upgrade.backup });
  restarter.move();
  await recordRevision(site, plan.records);
  recordProduction(site);
  // The copy needs a new root key before the data does. A failure is reported at the end, if it happens again.
  // Growing changes no key, and Salt is waiting, so it leaves the upload until then.
  if (!hasEncryptedBackups(site.config)) await deleteHostCopies(site);
  else if (!growthMark) await saveFolderCopy(site, 'applied').catch(() => {});
  if (isUpToDate(site, plan))
    site.print('nothing to change on the hosts; checking that every process is ready');
  const surplus = listSurplusInstances(site, installed);
  const stopsFirst = ({ part }: Instance) => STOP_FIRST.includes(part);
  await stopSurplus(site, surplus.filter(stopsFirst));
  const instancesSharingSecrets = listInstances(site, [
    ...new Set(replaced.flatMap((name) => PART_BY_SHARED_SECRET[name] ?? [])),
  ]);
  await Promise.all(
    filterReachable(site, instancesSharingSecrets).map(({ part, host }) =>
      runOnHost(
        site,
        host,
        `[ ! -e ${STARTED_DIGESTS_DIR}/${part} ] || { : >${STARTED_DIGESTS_DIR}/${part}; ${getHostRuntime(site, host).stop(part)}; }`,
      ),
    ),
  );
  // A proxy keeps using its own pillar-api until the others are ready.
  const lateProxies = surplus.flatMap(({ part, host, copy }): Instance[] =>
    part === 'pillar-api' && copy === undefined ? [{ part: 'proxy', host }] : [],
  );
  const rollout = { release, installed, replacesCredentials: replaced.length > 0 };
  if (growthMark) await startFirstRedis(site, release);
  await startThirdPartyServers(site, rollout, lateProxies);
  if (growthMark) await loadIntoCluster(site, growthMark);
  let remaining = surplus.filter((instance) => !stopsFirst(instance));
  if (upgrade?.stopsServices === false) {
    await handOverServices(
      site,
      rollout,
      remaining.filter(({ part }) => isService(part)),
    );
    remaining = remaining.filter(({ part }) => !isService(part));
    rollout.installed = await readInstalledInstances(site);
  }
  // A new process for events can be probed only once its proxy knows it.
  const lateApiInstances = listInstances(site, ['pillar-api']).filter((instance) =>
    lateProxies.some(({ host }) => host === instance.host),
  );
  await startServices(site, rollout, lateApiInstances);
  await rollOut(site, lateProxies, rollout);
  await rollOut(site, lateApiInstances, rollout);
  await stopSurplus(site, remaining);
  await installJobs(site, plan.jobs, release);
  if (upgrade || plan.records.some((record) => record.upgrade)) await clearUpgradeMarks(site);
  const finishedMark = growth?.phase === 'starting' ? growth.mark : growthMark;
  if (finishedMark) await deleteGrowthCopy(site, finishedMark);
  if (growth || plan.records.some(({ restore }) => restore !== undefined)) await clearRestoreMarks(site);
  const steps = [
    ...(upgrade ? [describeWayBack(upgrade)] : []),
    ...(growth ? adviseOnGrownMasters(site) : []),
    ...cleanupSteps,
    ...adviseOnUnreachableHosts(site),
    ...adviseOnUnscheduledJobs(site),
    ...(plan.droppedHosts.some((host) => wasNatsClusterMember(host, installed))
      ? [
          'A Sentinel has moved. Run "colonnade deploy master ID --installer FILE" for each master, and run that file on its hosts (docs/salt/salt-master.md#update-the-connection).',
        ]
      : []),
    ...(await cleanUpRootKeys(site)),
    ...deleteRetiredAdminToken(site),
    ...adviseOnSafeCopy(site),
    ...(hasRootKey(site, 'old-root-key')
      ? [
          'The old root key can still decrypt the state of crypto-kms. Move secrets/old-root-key* to a safe place, and apply again.',
        ]
      : []),
    ...(replaced.some((name) => /^ca\./u.test(name)) && !plan.renewed.includes('ca.crt')
      ? [
          'The CA has changed. Run "colonnade deploy master ID" for each master, and give it the new ca.crt. Other clients need that file too, at the latest when the certificates are renewed.',
        ]
      : []),
    ...adviseOnCaRotation(site.secrets, plan.renewed),
    ...adviseOnRenewedMasterPasswords(plan.renewed),
    ...(replaced.includes(BRIDGE_KEY_FILE)
      ? [
          'The bridge key has changed. Run "colonnade deploy master ID --installer FILE" for each sealed master, and run that file on its hosts (docs/salt/salt-master.md#update-the-connection).',
        ]
      : []),
    ...(replaced.includes('tls-rotator.nk')
      ? ['If you run tls-rotator, give it the new secrets/tls-rotator.nk.']
      : []),
  ];
  await updateFolderCopy(site, 'applied');
  return steps;
}

/** Sets up running servers: the replica set, its users, and the streams. @throws ColonnadeError */
export async function provision(site: Installation, canRemove = false): Promise<void> {
  const { kubernetes } = site.config;
  if (kubernetes) assertNoPartialRestore(parseRestoreMark(site.secrets.find(RESTORE_MARK_KEY)), kubernetes);
  await provisionReplicaSet(site);
  await retryWithProgress(site, 'the streams', () => provisionStreams(site, canRemove));
}

/**
 * Initiates the replica set and creates its users, if the installation has MongoDB.
 * @throws ColonnadeError `unavailable`
 */
export async function provisionReplicaSet(site: Installation): Promise<void> {
  // On hosts, this check is part of the preparation.
  if (site.config.kubernetes)
    await retryWithProgress(site, 'MongoDB', () => requireExternalMongodbUsers(site));
  await retryWithProgress(site, 'MongoDB', () => initiateReplicaSet(site));
  if (!usesSqlite(site)) await retryWithProgress(site, 'MongoDB', () => provisionMongodb(site));
}

/** The first half of `applyPlan`: starts the servers and creates their users, but not the streams. */
export async function startThirdPartyServers(
  site: Installation,
  rollout: RolloutContext,
  postponed: readonly Instance[] = [],
): Promise<void> {
  const servers = excludeInstances(listInstances(site, [...THIRD_PARTY_SERVERS, 'proxy']), postponed);
  await rollOut(site, servers, rollout, async () => {
    await retryWithProgress(site, 'MongoDB', () => initiateReplicaSet(site));
    await replaceLostHostWithSpare(site, rollout.installed);
  });
  if (!usesSqlite(site)) await retryWithProgress(site, 'MongoDB', () => provisionMongodb(site));
  await retryWithProgress(site, 'Redis', () => syncRedisUsers(site));
  await retryWithProgress(site, 'the Sentinels', () => syncSentinelClientAcl(site));
}

/** The second half of `applyPlan`: streams and services. */
export async function startServices(
  site: Installation,
  rollout: RolloutContext,
  postponed: readonly Instance[] = [],
): Promise<void> {
  await retryWithProgress(site, 'the streams', () => provisionStreams(site, false));
  await rollOut(site, excludeInstances(listInstances(site, SERVICES), postponed), rollout);
  await waitForApi(site);
  recordDeployed(site, true);
  writeCliAndPrometheusConfigs(site);
}

/**
 * Replaces the previous release's services. A new pillar-api refuses requests until every process of that release has
 * gone, so the pillar-apis come last, and restart all at once. Salt doesn't need them.
 */
async function handOverServices(
  site: Installation,
  rollout: RolloutContext,
  surplus: readonly Instance[],
): Promise<void> {
  await retryWithProgress(site, 'the streams', () => provisionStreams(site, false));
  const apis = filterReachable(site, listInstances(site, ['pillar-api']));
  await rollOut(site, excludeInstances(listInstances(site, UPGRADE_ORDER), apis), rollout);
  await stopSurplus(site, surplus);
  await startTogether(site, apis, rollout.release);
}

/** Also warns about lost or foreign data, because the services become ready in spite of it. */
async function waitForApi(site: Installation): Promise<void> {
  const listFaults = () => fetchInstallationFaults(site).catch(() => []);
  // Reuse one sign-in across retries, because doctor-key is limited to a hundred at a time.
  let doctor: Installation | undefined;
  const faults = await retryWithProgress(site, 'the API', async () => {
    try {
      const api = await findApiUrl(site);
      // Avoid the operator's sign-in, which may have expired by now.
      doctor ??= await signInAsDoctor(site, api);
      // A pillar-api that waits for the store's migration is ready, but refuses requests.
      for (const host of filterReachable(site, listHostsRunningPart(site, 'pillar-api')))
        await callApi(doctor, `https://${host}:${site.ports.proxy}/masters`);
      return await listFaults();
    } catch (error) {
      // With the wrong store or keyring, the API may never accept our token.
      const causes = await listFaults();
      if (!causes.some(({ place }) => place === 'store' || place === 'keyring')) throw error;
      return causes;
    }
  });
  for (const detail of new Set(faults.map((fault) => fault.detail))) site.print(`warning: ${detail}`);
}

const excludeInstances = (instances: readonly Instance[], excluded: readonly Instance[]): Instance[] =>
  instances.filter((instance) => !excluded.some((other) => isSameInstance(instance, other)));

async function stopSurplus(site: Installation, surplus: readonly Instance[]): Promise<void> {
  for (const instance of surplus) {
    await uninstallInstance(site, instance);
    site.print(`${instance.host}: stopped ${getInstanceName(instance)}`);
  }
}
