// Starts, reloads and restarts processes in an order that keeps the installation working.
import { X509Certificate } from 'node:crypto';
import { ColonnadeError } from '@colonnade/contracts';
import { hasFullDisk } from './hosts/checks.ts';
import {
  computeDesiredInstanceState,
  installInstance,
  isRunning,
  readInstanceLogTail,
  restartInstance,
} from './hosts/install.ts';
import { findInstalledInstance, type InstalledInstance } from './hosts/installed.ts';
import type { ReleaseLocation } from './hosts/release.ts';
import { updateInstance } from './hosts/update.ts';
import {
  filterReachable,
  getInstanceName,
  getStateDir,
  type Installation,
  type Instance,
  listInstances,
} from './installation.ts';
import { isNats, isService, SERVICES } from './parts.ts';
import { retryWithProgress, tryUntilTimeout } from './retry.ts';
import { canReachNats, checkStalledStreams } from './servers/nats.ts';
import { probeInstance } from './servers/probe.ts';

export type RolloutContext = {
  release: ReleaseLocation;
  installed: readonly InstalledInstance[];
  /** Set if a credential changes. A process that still has the old one cannot recover, so nothing waits for it. */
  replacesCredentials: boolean;
};

/** How long a running process may take to recover by itself, such as after an election. */
const RECOVERY_TIMEOUT_MS = 45_000;

/**
 * Starts all stopped processes at once, then replaces the running ones one at a time to preserve a majority.
 * @throws ColonnadeError `unavailable` for the first process that does not become ready, or whose disk is full
 */
export async function rollOut(
  site: Installation,
  instances: readonly Instance[],
  rollout: RolloutContext,
  onStarted?: () => Promise<void>,
): Promise<void> {
  const targets = filterReachable(site, instances);
  const failing = await filterAsync(targets, async (instance) => !(await isWorking(site, instance)));
  const servers = failing.filter(({ part }) => isNats(part) || part === 'mongodb');
  const outOfSpace = await filterAsync(servers, (instance) => hasFullDisk(site, instance));
  const unready = failing.filter((instance) => !outOfSpace.includes(instance));
  // Only a restart needs a second look. Everything else that is unready is simply started, or waited for.
  const suspects = await filterAsync(
    unready,
    async (instance) =>
      findInstalledInstance(rollout.installed, instance) !== undefined &&
      (isOutdated(site, instance, rollout) || (await isRepairCandidate(site, instance))) &&
      (await isRunning(site, instance)),
  );
  const stopped = unready.filter((instance) => !suspects.includes(instance));
  await startTogether(site, stopped, rollout.release);
  const stuck = await restartStuck(site, suspects, rollout);
  // No restart helps a full disk, but the other processes come first, because a majority may depend on them.
  if (outOfSpace[0] !== undefined) throw createFullDiskError(site, outOfSpace[0]);
  await onStarted?.();
  const started = [...stopped, ...stuck];
  for (const instance of started) await waitUntilReady(site, instance);
  for (const instance of targets.filter((target) => !started.includes(target)))
    await updateAndWait(site, instance, rollout);
}

/**
 * Waits until a process is ready.
 * @throws ColonnadeError `unavailable` with the tail of its log
 */
async function waitUntilReady(site: Installation, instance: Instance): Promise<void> {
  await retryWithProgress(
    site,
    describeInstance(instance),
    () => probeInstance(site, instance),
    async () => `. Its log: ${await readInstanceLogTail(site, instance)}`,
  );
}

function createFullDiskError(site: Installation, instance: Instance): ColonnadeError {
  const reason = `the disk of ${getStateDir(site, instance.part)} is full`;
  return new ColonnadeError(
    'unavailable',
    `${describeInstance(instance)} does not work, and ${reason}. Free some space, then apply again`,
  );
}

/** Starts or restarts processes on all hosts at once, and doesn't wait for them. */
export async function startTogether(
  site: Installation,
  stopped: readonly Instance[],
  release: ReleaseLocation,
) {
  await Promise.all(
    [...Map.groupBy(stopped, ({ host }) => host)].map(async ([host, hostInstances]) => {
      const started: string[] = [];
      for (const instance of hostInstances)
        if (await installInstance(site, instance, computeDesiredInstanceState(site, instance, release)))
          started.push(getInstanceName(instance));
      const unchanged = hostInstances.map(getInstanceName).filter((name) => !started.includes(name));
      if (started.length > 0) site.print(`${host}: started ${started.join(', ')}`);
      if (unchanged.length > 0) site.print(`${host}: starting or waiting for ${unchanged.join(', ')}`);
    }),
  );
}

/**
 * Restarts the running processes that stay unready, without waiting for one before the next. That includes a NATS
 * server whose files have not changed, because it stores nothing after a failed write until it restarts.
 * @returns the restarted processes
 */
async function restartStuck(site: Installation, suspects: readonly Instance[], rollout: RolloutContext) {
  const mayRecover = rollout.replacesCredentials
    ? []
    : suspects.filter(
        (instance) => !hasExpiredCertificate(findInstalledInstance(rollout.installed, instance)),
      );
  if (mayRecover.length > 0) site.print(`waiting for ${mayRecover.map(describeInstance).join(', ')}`);
  const failures = await Promise.all(
    suspects.map((instance) =>
      tryUntilTimeout(site, mayRecover.includes(instance) ? RECOVERY_TIMEOUT_MS : 0, () =>
        assertWorking(site, instance),
      ),
    ),
  );
  const stuck = suspects.filter((_, index) => failures[index] !== undefined);
  for (const instance of stuck) {
    const desired = computeDesiredInstanceState(site, instance, rollout.release);
    if (!(await installInstance(site, instance, desired))) await restartInstance(site, instance);
    const failure = failures[suspects.indexOf(instance)];
    site.print(
      `${instance.host}: restarted ${getInstanceName(instance)} out of turn, because it stayed unready (${failure})`,
    );
  }
  return stuck;
}

function hasExpiredCertificate(installed: InstalledInstance | undefined): boolean {
  try {
    return new X509Certificate(installed?.files['tls.crt'] ?? '').validToDate.getTime() < Date.now();
  } catch {
    return false;
  }
}

/** If this machine cannot even connect, then the fault may be its own, and would restart all servers at once. */
async function isRepairCandidate(site: Installation, { part, host }: Instance): Promise<boolean> {
  return isNats(part) && (await canReachNats(site, part, host));
}

/** Updates a working process. Services reconnect after a server restarts, so this also waits for them. */
async function updateAndWait(site: Installation, instance: Instance, rollout: RolloutContext): Promise<void> {
  const current = findInstalledInstance(rollout.installed, instance);
  const desired = computeDesiredInstanceState(site, instance, rollout.release, current);
  const waitsForServices =
    !isService(instance.part) && !rollout.replacesCredentials && current?.started !== desired.digest;
  const services = waitsForServices ? filterReachable(site, listInstances(site, SERVICES)) : [];
  const working = await filterAsync(services, (service) => isWorking(site, service));
  const action = await updateInstance(site, instance, desired, current);
  if (action === undefined) return;
  await waitUntilReady(site, instance);
  site.print(`${instance.host}: ${action} ${getInstanceName(instance)}`);
  await Promise.all(
    working.map(async (service) => {
      const failure = await tryUntilTimeout(site, RECOVERY_TIMEOUT_MS, () => probeInstance(site, service));
      if (failure !== undefined)
        site.print(`warning: ${describeInstance(service)} has not recovered yet (${failure})`);
    }),
  );
}

/** A lone NATS server that has stopped storing messages still passes its probe. */
async function assertWorking(site: Installation, instance: Instance): Promise<void> {
  await probeInstance(site, instance);
  if (instance.part === 'nats' && !site.isCluster) await checkStalledStreams(site);
}

/** Checks twice, so that one slow response does not make a working process look down. */
function isWorking(site: Installation, instance: Instance): Promise<boolean> {
  return assertWorking(site, instance)
    .catch(() => assertWorking(site, instance))
    .then(
      () => true,
      () => false,
    );
}

function isOutdated(site: Installation, instance: Instance, { release, installed }: RolloutContext): boolean {
  return (
    findInstalledInstance(installed, instance)?.started !==
    computeDesiredInstanceState(site, instance, release).digest
  );
}

async function filterAsync(
  instances: readonly Instance[],
  predicate: (instance: Instance) => Promise<boolean>,
): Promise<Instance[]> {
  const passed = await Promise.all(instances.map(predicate));
  return instances.filter((_, index) => passed[index]);
}

const describeInstance = (instance: Instance): string => `${getInstanceName(instance)} on ${instance.host}`;
