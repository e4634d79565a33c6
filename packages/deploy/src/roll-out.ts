// Starts, reloads and restarts processes in an order that keeps the installation working.
import { ColonnadeError } from '@colonnade/contracts';
import { hasFullDisk } from './hosts/checks.ts';
import { install, isRunning, readLog, restart, wantedOf } from './hosts/install.ts';
import { findInstalled, type Installed } from './hosts/installed.ts';
import type { Release } from './hosts/release.ts';
import { update } from './hosts/update.ts';
import {
  type Installation,
  type Instance,
  instancesOf,
  nameOf,
  reachable,
  stateDir,
} from './installation.ts';
import { isNats, isService, SERVICES } from './parts.ts';
import { retry, tryFor } from './retry.ts';
import { canReachNats, checkStoring } from './servers/nats.ts';
import { probe } from './servers/probe.ts';

export type Rollout = {
  release: Release;
  installed: readonly Installed[];
  /** Set if a credential changes. A process that still has the old one cannot recover, so nothing waits for it. */
  replacesCredentials: boolean;
};

/** How long a running process may take to recover by itself, such as after an election. */
const RECOVERY_MS = 45_000;

/**
 * Starts all stopped processes at once, then replaces the running ones one at a time to preserve a majority.
 * @throws ColonnadeError `unavailable` for the first process that does not become ready, or whose disk is full
 */
export async function rollOut(
  site: Installation,
  instances: readonly Instance[],
  rollout: Rollout,
  onceStarted?: () => Promise<void>,
): Promise<void> {
  const all = reachable(site, instances);
  const failing = await select(all, async (one) => !(await isWorking(site, one)));
  const servers = failing.filter(({ part }) => isNats(part) || part === 'mongodb');
  const full = await select(servers, (one) => hasFullDisk(site, one));
  const unready = failing.filter((one) => !full.includes(one));
  // Only a restart needs a second look. Everything else that is unready is simply started, or waited for.
  const suspects = await select(
    unready,
    async (one) =>
      findInstalled(rollout.installed, one) !== undefined &&
      (isOutdated(site, one, rollout) || (await mayNeedRepair(site, one))) &&
      (await isRunning(site, one)),
  );
  const stopped = unready.filter((one) => !suspects.includes(one));
  await startTogether(site, stopped, rollout.release);
  const stuck = await restartStuck(site, suspects, rollout);
  // No restart helps a full disk, but the other processes come first, because a majority may depend on them.
  if (full[0] !== undefined) throw fullDiskError(site, full[0]);
  await onceStarted?.();
  const started = [...stopped, ...stuck];
  for (const instance of started) await untilReady(site, instance);
  for (const instance of all.filter((one) => !started.includes(one))) await replace(site, instance, rollout);
}

/**
 * Waits until a process is ready.
 * @throws ColonnadeError `unavailable` with the tail of its log
 */
export async function untilReady(site: Installation, instance: Instance): Promise<void> {
  await retry(
    site,
    describe(instance),
    () => probe(site, instance),
    async () => `. Its log: ${await readLog(site, instance)}`,
  );
}

function fullDiskError(site: Installation, instance: Instance): ColonnadeError {
  const why = `the disk of ${stateDir(site, instance.part)} is full`;
  return new ColonnadeError(
    'unavailable',
    `${describe(instance)} does not work, and ${why}. Free some space, then apply again`,
  );
}

async function startTogether(site: Installation, stopped: readonly Instance[], release: Release) {
  await Promise.all(
    [...Map.groupBy(stopped, ({ host }) => host)].map(async ([host, ofHost]) => {
      const started: string[] = [];
      for (const instance of ofHost)
        if (await install(site, instance, wantedOf(site, instance, release))) started.push(nameOf(instance));
      const others = ofHost.map(nameOf).filter((name) => !started.includes(name));
      if (started.length > 0) site.say(`${host}: started ${started.join(', ')}`);
      if (others.length > 0) site.say(`${host}: starting or waiting for ${others.join(', ')}`);
    }),
  );
}

/**
 * Restarts the running processes that stay unready, without waiting for one before the next. That includes a NATS
 * server whose files have not changed, because it stores nothing after a failed write until it restarts.
 * @returns the restarted processes
 */
async function restartStuck(site: Installation, suspects: readonly Instance[], rollout: Rollout) {
  const limitMs = rollout.replacesCredentials ? 0 : RECOVERY_MS;
  if (suspects.length > 0 && limitMs > 0) site.say(`waiting for ${suspects.map(describe).join(', ')}`);
  const faults = await Promise.all(suspects.map((one) => tryFor(site, limitMs, () => check(site, one))));
  const stuck = suspects.filter((_, index) => faults[index] !== undefined);
  for (const instance of stuck) {
    const wanted = wantedOf(site, instance, rollout.release);
    if (!(await install(site, instance, wanted))) await restart(site, instance);
    const fault = faults[suspects.indexOf(instance)];
    site.say(
      `${instance.host}: restarted ${nameOf(instance)} out of turn, because it stayed unready (${fault})`,
    );
  }
  return stuck;
}

/** If this machine cannot even connect, then the fault may be its own, and would restart all servers at once. */
async function mayNeedRepair(site: Installation, { part, host }: Instance): Promise<boolean> {
  return isNats(part) && (await canReachNats(site, part, host));
}

/** Updates a working process. Services reconnect after a server restarts, so this also waits for them. */
async function replace(site: Installation, instance: Instance, rollout: Rollout): Promise<void> {
  const found = findInstalled(rollout.installed, instance);
  const wanted = wantedOf(site, instance, rollout.release, found);
  const waitsForServices =
    !isService(instance.part) && !rollout.replacesCredentials && found?.started !== wanted.wanted;
  const services = waitsForServices ? reachable(site, instancesOf(site, SERVICES)) : [];
  const working = await select(services, (one) => isWorking(site, one));
  const done = await update(site, instance, wanted, found);
  if (done === undefined) return;
  await untilReady(site, instance);
  site.say(`${instance.host}: ${done} ${nameOf(instance)}`);
  await Promise.all(
    working.map(async (one) => {
      const fault = await tryFor(site, RECOVERY_MS, () => probe(site, one));
      if (fault !== undefined) site.say(`warning: ${describe(one)} has not recovered yet (${fault})`);
    }),
  );
}

/** A lone NATS server that has stopped storing messages still passes its probe. */
async function check(site: Installation, instance: Instance): Promise<void> {
  await probe(site, instance);
  if (instance.part === 'nats' && !site.isCluster) await checkStoring(site);
}

/** Checks twice, so that one slow response does not make a working process look down. */
function isWorking(site: Installation, instance: Instance): Promise<boolean> {
  return check(site, instance)
    .catch(() => check(site, instance))
    .then(
      () => true,
      () => false,
    );
}

function isOutdated(site: Installation, instance: Instance, { release, installed }: Rollout): boolean {
  return findInstalled(installed, instance)?.started !== wantedOf(site, instance, release).wanted;
}

async function select(
  instances: readonly Instance[],
  test: (one: Instance) => Promise<boolean>,
): Promise<Instance[]> {
  const passed = await Promise.all(instances.map(test));
  return instances.filter((_, index) => passed[index]);
}

const describe = (instance: Instance): string => `${nameOf(instance)} on ${instance.host}`;
