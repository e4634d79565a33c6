import { isIP } from 'node:net';
import { ColonnadeError } from '@colonnade/contracts';
import { seedBridgeKey } from '../bridge-keys.ts';
import { filesOf } from '../config/files.ts';
import { hostsOf, type Installation, imageOf, instancesOf, partsOn, reachable } from '../installation.ts';
import { CONFIG_ROOT, DEFAULT_PORTS, isService, LEAST_CLUSTER_NATS, PROGRAMS, STATE_ROOT } from '../parts.ts';
import { hasRootKey, isRotationRequested, keyIdsOf, rootKeyIdOf } from '../root-key/keys.ts';
import { checkRootKeys, protectRootKeys } from '../root-key/protect.ts';
import { messageOf, quote } from '../text.ts';
import { type Release, readRelease, uploadRelease } from './release.ts';
import { runOn } from './shell.ts';

/** This file identifies a host's installation by the root key's digest, the runtime and the server hosts. */
export const MARK = `${CONFIG_ROOT}/installation`;
const WRITE_MARK = `mkdir -p ${CONFIG_ROOT} ${STATE_ROOT}; cat >${MARK}.new; mv ${MARK}.new ${MARK}`;

/** These ports are part of the addresses that cluster members store for each other. */
const CLUSTER_PORTS = ['natsRoutes', 'exchangeRoutes', 'mongodb', 'redis', 'sentinel'] as const;

function layoutOf(site: Installation, servers = hostsOf(site, 'nats')): string {
  const moved = CLUSTER_PORTS.filter((name) => site.isCluster && site.ports[name] !== DEFAULT_PORTS[name]);
  const ports = moved.map((name) => `, ${name} on port ${site.ports[name]}`).join('');
  return `${site.description.image ? 'Compose' : 'systemd'} on ${servers.join(', ')}${ports}`;
}

/**
 * Checks colonnade.yaml, the release and every host, without changing a host or creating a secret.
 * @param mayMove whether the hosts may currently have a different layout
 * @throws ColonnadeError `misconfigured` with the problems on all hosts
 */
export async function checkHosts(site: Installation, mayMove = false): Promise<Release> {
  const release = await readRelease(site);
  checkRootKeys(site);
  const check = async (host: string) => [
    ...(await missingPrograms(site, host)),
    ...(await conflicts(site, host, mayMove)),
  ];
  const faults = (
    await Promise.all(reachable(site, site.hosts).map((host) => check(host).catch(messageOf)))
  ).flat();
  if (faults.length > 0)
    throw new ColonnadeError('misconfigured', `nothing was changed: ${[...new Set(faults)].join('; ')}`);
  return release;
}

/** Creates the missing secrets, before any part changes. @throws ColonnadeError `misconfigured` */
export function prepareSecrets(site: Installation): void {
  seedBridgeKey(site.secrets);
  protectRootKeys(site);
  for (const instance of instancesOf(site)) filesOf(site, instance);
  // No configuration file uses this password, but provisioning does.
  if (site.isCluster) site.secrets.get('mongodb-admin');
}

/** Fetches the images that the hosts lack. @throws ColonnadeError `misconfigured` */
export async function prepareImages(site: Installation): Promise<void> {
  if (site.description.image)
    await Promise.all(reachable(site, site.hosts).map((host) => pullImages(site, host)));
}

/** Marks the hosts as belonging to this installation, and uploads the release. */
export async function prepareHosts(site: Installation, release: Release): Promise<void> {
  await writeMarks(site, WRITE_MARK);
  await uploadRelease(site, release);
}

/**
 * Marks only the hosts that have no mark yet. Existing marks stay, so that the operator can still go back to the old
 * root key.
 */
export const markNewHosts = (site: Installation): Promise<void> =>
  writeMarks(site, `[ -e ${MARK} ] || { ${WRITE_MARK}; }`);

async function writeMarks(site: Installation, script: string): Promise<void> {
  const text = `${rootKeyIdOf(site)}\n${layoutOf(site)}\n`;
  await Promise.all(reachable(site, site.hosts).map((host) => runOn(site, host, script, text)));
}

async function pullImages(site: Installation, host: string): Promise<void> {
  for (const image of new Set(partsOn(site, host).map((part) => String(imageOf(site, part))))) {
    const script = `docker image inspect ${quote(image)} >/dev/null 2>&1 || docker pull --quiet ${quote(image)}`;
    await runOn(site, host, script).catch((thrown) => {
      const fix = 'Push the image to a registry that the hosts can reach, or load it on each host';
      throw new ColonnadeError(
        'misconfigured',
        `nothing was changed: the image ${image} is missing on ${messageOf(thrown)}. ${fix}`,
      );
    });
  }
}

const isAtLeast = (version: string, least: string) =>
  version.localeCompare(least, 'en', { numeric: true }) >= 0;

/** Lists the programs that a host lacks, and records what it learns about the host in `site.facts`. */
async function missingPrograms(site: Installation, host: string): Promise<string[]> {
  const parts = partsOn(site, host);
  const servers = parts.flatMap((part) => {
    if (isService(part) || part === 'sentinel' || part === 'exchange') return [];
    return part === 'nats' && site.isCluster
      ? { ...PROGRAMS.nats, least: LEAST_CLUSTER_NATS }
      : PROGRAMS[part];
  });
  const hasTpm = site.description.root_key?.tpm && parts.includes('crypto-kms');
  const needed = site.description.image
    ? [{ program: 'docker compose', least: '2' }]
    : [{ program: 'systemctl', least: hasTpm ? '250' : '247' }, { program: 'node', least: '24' }, ...servers];
  const flags: Record<string, string> = { haproxy: '-v', 'docker compose': 'version' };
  const names = site.hosts.filter((one) => !isIP(one));
  const questions = [
    ...needed.map(({ program }) => [program, `${program} ${flags[program] ?? '--version'}`]),
    ['kernel', 'uname -r'],
    ...names.map((name) => [`address of ${name}`, `getent ahostsv4 ${name} | sort`]),
  ] as [topic: string, command: string][];
  const script = questions.map(([, command]) => `echo ":$(${command} 2>/dev/null | head -n 1)"`).join('\n');
  const lines = (await runOn(site, host, script)).split('\n');
  const answer = (topic: string) => lines[questions.findIndex(([asked]) => asked === topic)]?.slice(1) ?? '';
  const numberIn = (topic: string) => /\d[\d.]*/u.exec(answer(topic))?.[0];
  const addresses = names.flatMap((name) => {
    const address = numberIn(`address of ${name}`);
    return address === undefined ? [] : [[name, address] as const];
  });
  site.facts.set(host, { redisVersion: answer('redis-server'), addresses: new Map(addresses) });
  const faults = needed.flatMap(({ program, least }) => {
    const found = numberIn(program);
    return found && isAtLeast(found, least)
      ? []
      : `${host} needs ${program} ${least} or later, and has ${found ?? 'none'}`;
  });
  const mongodb = site.description.image ? imageOf(site, 'mongodb') : answer('mongod');
  if (parts.includes('mongodb') && refusesKernel(String(mongodb), numberIn('kernel') ?? '')) {
    const fix = site.description.image
      ? 'add "images: {mongodb: mongo:7.0}" to a new installation'
      : 'give a new installation MongoDB 7.0';
    // Distributions patch kernels without changing the version number, so this is only a warning.
    site.say(
      `warning: MongoDB 8 does not start on kernels 6.19 to 7.0.13, and ${host} has ${answer('kernel')}. Use another kernel, or ${fix}`,
    );
  }
  return faults;
}

/** @param mongodb what `mongod --version` prints, or the name of an image */
export function refusesKernel(mongodb: string, kernel: string): boolean {
  return /[v:]8(?:\.|$)/u.test(mongodb) && isAtLeast(kernel, '6.19') && !isAtLeast(kernel, '7.0.14');
}

/** Whether a mark was written with the root key of these secrets. */
export function isOwnMark(site: Installation, mark: string): boolean {
  return keyIdsOf(site).some((id) => id === mark.split('\n')[0]);
}

async function conflicts(site: Installation, host: string, mayMove: boolean): Promise<string[]> {
  const mark = await runOn(
    site,
    host,
    `cat ${MARK} 2>/dev/null || ls -A ${CONFIG_ROOT} 2>/dev/null | head -n 1`,
  );
  if (mark === '') return [];
  const [, layout] = mark.split('\n');
  if (layout === undefined)
    return [`${host} has a ${CONFIG_ROOT} that "colonnade deploy apply" did not write`];
  const { secrets } = site;
  if (!hasRootKey(site, 'root-key') && !isRotationRequested(site))
    return [
      `Colonnade is already installed, but ${secrets.path('root-key')} is missing. Restore it, or run "colonnade deploy recover"`,
    ];
  if (!isOwnMark(site, mark))
    return [
      `${host} was installed with another root key: put the secrets of that installation into ${secrets.path('')}`,
    ];
  const isSameRuntime = layout.split(' ')[0] === layoutOf(site).split(' ')[0];
  if (layout === layoutOf(site) || (mayMove && isSameRuntime) || isReplacement(site, layout)) return [];
  const spare = site.isCluster
    ? '. To replace one of these hosts, put the spare at its position in "hosts" while the other two run'
    : '';
  return [`${host} belongs to an installation with ${layout}: to change that, restore a backup${spare}`];
}

/** Whether the only change from this layout is that a spare has replaced one server host. */
function isReplacement(site: Installation, layout: string): boolean {
  const servers = hostsOf(site, 'nats');
  const before = layout.split(/ on |, /u).slice(1, 4);
  const changed = before.filter((host, index) => host !== servers[index]);
  return (
    site.isCluster &&
    before.length === 3 &&
    layout === layoutOf(site, before) &&
    changed.length === 1 &&
    !changed.some((host) => site.hosts.includes(host)) &&
    !servers.some((host) => site.missing.has(host))
  );
}
