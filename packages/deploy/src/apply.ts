import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { natsUrl } from './config/nats.ts';
import { install, runtimeOf, uninstall } from './hosts/install.ts';
import { checkHosts, prepareHosts } from './hosts/prepare.ts';
import type { Release } from './hosts/release.ts';
import { runOn } from './hosts/shell.ts';
import { type Installation, type Instance, instancesOf } from './installation.ts';
import { checkMastersKept } from './masters.ts';
import { type Part, SERVERS, SERVICES } from './parts.ts';
import { retry } from './retry.ts';
import { writePrivate } from './secrets.ts';
import { callApi, findApi } from './servers/http.ts';
import { initiateReplicaSet, provisionMongodb } from './servers/mongodb.ts';
import { provisionStreams } from './servers/nats.ts';
import { probe } from './servers/probe.ts';
import { provisionRedis } from './servers/redis.ts';
import { messageOf, quote } from './text.ts';

/**
 * Makes the hosts run what the description says: installs, changes or upgrades. It can be run again at any point.
 * @throws ColonnadeError `misconfigured`; `unavailable` at the first process that does not become ready
 */
export async function apply(site: Installation): Promise<void> {
  if (site.description.kubernetes)
    throw new ColonnadeError(
      'misconfigured',
      'this command needs "hosts". With Kubernetes, run "colonnade deploy files DIR", then "kubectl apply -k DIR"',
    );
  const release = await checkHosts(site);
  await checkMastersKept(site);
  await prepareHosts(site, release);
  if (!site.description.exchange)
    await Promise.all(site.hosts.map((host) => uninstall(site, { part: 'exchange', host })));
  await startServers(site, release);
  await startServices(site, release);
}

/** Sets up running servers: the replica set, its users, and the streams. @throws ColonnadeError */
export async function provision(site: Installation, mayRemove = false): Promise<void> {
  await provisionReplicaSet(site);
  await retry(site, 'the streams', () => provisionStreams(site, mayRemove));
}

/** Founds the replica set and its users, if the installation has MongoDB. @throws ColonnadeError `unavailable` */
export async function provisionReplicaSet(site: Installation): Promise<void> {
  await retry(site, 'MongoDB', () => initiateReplicaSet(site));
  if (site.isCluster) await retry(site, 'MongoDB', () => provisionMongodb(site));
}

/** The first half of `apply`: servers with their users, still without streams. */
export async function startServers(site: Installation, release: Release): Promise<void> {
  await rollOut(site, [...SERVERS, 'proxy'], release, () =>
    retry(site, 'MongoDB', () => initiateReplicaSet(site)),
  );
  if (site.isCluster) await retry(site, 'MongoDB', () => provisionMongodb(site));
  await retry(site, 'Redis', () => provisionRedis(site));
}

/** The second half of `apply`: streams and services. */
export async function startServices(site: Installation, release: Release): Promise<void> {
  await retry(site, 'the streams', () => provisionStreams(site, false));
  await rollOut(site, SERVICES, release);
  await retry(site, 'the API', async () => callApi(site, `${await findApi(site)}/masters`));
  writeCliEnv(site);
}

/** Starts what is down, all at once. Then replaces what works, one process at a time, so that a majority stays. */
async function rollOut(
  site: Installation,
  parts: readonly Part[],
  release: Release,
  onceStarted?: () => Promise<void>,
): Promise<void> {
  const all = instancesOf(site, parts);
  // Two looks, because one slow answer must not make a working process count as down.
  const looks = await Promise.allSettled(all.map((one) => probe(site, one).catch(() => probe(site, one))));
  const down = all.filter((_, index) => looks[index]?.status === 'rejected');
  await Promise.all(
    [...Map.groupBy(down, ({ host }) => host)].map(async ([host, instances]) => {
      site.say(`${host}: starting ${instances.map(({ part }) => part).join(', ')}`);
      for (const instance of instances) await install(site, instance, release);
    }),
  );
  await onceStarted?.();
  for (const instance of down) await untilReady(site, instance);
  for (const instance of all.filter((one) => !down.includes(one))) {
    if (!(await install(site, instance, release))) continue;
    await untilReady(site, instance);
    site.say(`${instance.host}: restarted ${instance.part}`);
  }
}

/** Waits for a process. @throws ColonnadeError `unavailable` with the end of its log */
export async function untilReady(site: Installation, instance: Instance): Promise<void> {
  const { part, host } = instance;
  const log = () => runOn(site, host, runtimeOf(site, host).log(part)).catch(messageOf);
  await retry(
    site,
    `${part} on ${host}`,
    () => probe(site, instance),
    async () => `. Its log: ${(await log()).replaceAll('\n', ' | ')}`,
  );
}

function writeCliEnv(site: Installation): void {
  const variables = {
    URL: site.url,
    TOKEN_FILE: site.secrets.path('admin-token'),
    CA_FILE: site.secrets.path('ca.crt'),
    NATS_URL: natsUrl(site),
    NATS_NKEY_FILE: site.secrets.path('operator.nk'),
    NATS_CA_FILE: site.secrets.path('ca.crt'),
  };
  const lines = Object.entries(variables).map(
    ([name, value]) => `export COLONNADE_${name}=${quote(value)}\n`,
  );
  writePrivate(path.join(site.dir, 'cli.env'), lines.join(''));
}
