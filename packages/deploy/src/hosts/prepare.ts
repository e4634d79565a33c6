import { ColonnadeError } from '@colonnade/contracts';
import { HANDOVER_MARKER_LINE } from '@colonnade/contracts/handover';
import { buildInstanceFiles } from '../config/files.ts';
import { createFirstInstallSecrets } from '../first-install.ts';
import { filterReachable, type Installation, listHostsRunningPart, listInstances } from '../installation.ts';
import { CONFIG_ROOT, DEFAULT_PORTS, STATE_ROOT } from '../parts.ts';
import { getRootKeyId, hasRootKey, isRotationRequested, listRootKeyIds } from '../root-key/keys.ts';
import { assertRootKeysMatchConfig, protectRootKeys } from '../root-key/protect.ts';
import { requireExternalMongodbUsers } from '../servers/external-mongodb.ts';
import { assertShippedProgramsAvailable, uploadShippedPrograms } from '../shipped/upload.ts';
import { getErrorMessage } from '../text.ts';
import { pullImages } from './images.ts';
import {
  buildInstallCliLauncherScript,
  type ReleaseLocation,
  readRelease,
  uploadRelease,
} from './release.ts';
import { inspectHost } from './requirements.ts';
import { runOnHost } from './shell.ts';

/** This file identifies a host's installation by the root key's digest, the runtime and the server hosts. */
export const INSTALLATION_MARKER_FILE = `${CONFIG_ROOT}/installation`;
const WRITE_MARKER_SCRIPT = `mkdir -p ${CONFIG_ROOT} ${STATE_ROOT}; cat >${INSTALLATION_MARKER_FILE}.new; mv ${INSTALLATION_MARKER_FILE}.new ${INSTALLATION_MARKER_FILE}`;

/**
 * Ends the marker's layout. A CLI that doesn't expect it sees another layout, so its `apply` refuses the hosts and advises
 * a restore, which it still allows.
 */
const VERSION_SEPARATOR = ', at version ';

/** These ports are part of the addresses that cluster members store for each other. */
const CLUSTER_PORTS = ['natsRoutes', 'exchangeRoutes', 'mongodb', 'redis', 'sentinel'] as const;

function describeLayout(site: Installation, servers = listHostsRunningPart(site, 'nats')): string {
  const customPorts = CLUSTER_PORTS.filter(
    (name) => site.isCluster && site.ports[name] !== DEFAULT_PORTS[name],
  );
  const ports = customPorts.map((name) => `, ${name} on port ${site.ports[name]}`).join('');
  const store = site.config.mongodb === undefined ? '' : ', an outside MongoDB';
  return `${site.config.image ? 'Compose' : 'systemd'} on ${servers.join(', ')}${ports}${store}`;
}

/**
 * Checks colonnade.yaml, the release and every host, without changing a host or creating a secret.
 * @param canChangeLayout whether the hosts may currently have a different layout
 * @throws ColonnadeError `misconfigured` with the problems on all hosts
 */
export async function runPreflightChecks(
  site: Installation,
  canChangeLayout = false,
): Promise<ReleaseLocation> {
  const release = await readRelease(site);
  assertRootKeysMatchConfig(site);
  const check = async (host: string) => {
    const { problems, advice } = await inspectHost(site, host);
    return { faults: [...problems, ...(await findConflicts(site, host, canChangeLayout))], advice };
  };
  const reports = await Promise.all(
    filterReachable(site, site.hosts).map((host) =>
      check(host).catch((error) => ({ faults: [getErrorMessage(error)], advice: [] })),
    ),
  );
  const collect = (key: 'faults' | 'advice') => [...new Set(reports.flatMap((report) => report[key]))];
  if (collect('faults').length > 0) {
    const lines = [`nothing was changed: ${collect('faults').join('; ')}`, ...collect('advice')];
    throw new ColonnadeError('misconfigured', lines.join('\n'));
  }
  await assertShippedProgramsAvailable(site, release);
  await requireExternalMongodbUsers(site);
  return release;
}

/** Creates the missing secrets, before any part changes. @throws ColonnadeError `misconfigured` */
export function createMissingSecrets(site: Installation, isSealedOnly?: boolean): void {
  createFirstInstallSecrets(site.secrets, isSealedOnly);
  protectRootKeys(site);
  for (const instance of listInstances(site)) buildInstanceFiles(site, instance);
  // No configuration file uses this password, but provisioning does.
  if (site.isCluster) site.secrets.get('mongodb-admin');
}

/**
 * Gives the hosts the images that they lack or, under systemd, Node.js and nats-server.
 * @throws ColonnadeError `misconfigured` | `unavailable`
 */
export async function installProgramsOrPullImages(
  site: Installation,
  release: ReleaseLocation,
): Promise<void> {
  await uploadShippedPrograms(site, release);
  if (site.config.image)
    await Promise.all(filterReachable(site, site.hosts).map((host) => pullImages(site, host)));
}

/** Marks the hosts as belonging to this installation, uploads the release, and points their CLI at it. */
export async function markHostsAndUploadRelease(site: Installation, release: ReleaseLocation): Promise<void> {
  await writeMarkers(site, WRITE_MARKER_SCRIPT);
  await uploadRelease(site, release);
  if (site.config.image) return;
  await Promise.all(
    filterReachable(site, site.hosts).map((host) =>
      runOnHost(site, host, buildInstallCliLauncherScript(site, host, release)),
    ),
  );
}

/**
 * Marks only the hosts that have no marker yet. Existing markers stay, so that the operator can still go back to the
 * old root key.
 */
export const writeMissingInstallationMarkers = (site: Installation): Promise<void> =>
  writeMarkers(site, `[ -e ${INSTALLATION_MARKER_FILE} ] || { ${WRITE_MARKER_SCRIPT}; }`);

async function writeMarkers(site: Installation, script: string): Promise<void> {
  const text = `${getRootKeyId(site)}\n${describeLayout(site)}${VERSION_SEPARATOR}${site.version}\n${HANDOVER_MARKER_LINE}\n`;
  await Promise.all(filterReachable(site, site.hosts).map((host) => runOnHost(site, host, script, text)));
}

/** Whether a marker was written with the root key of these secrets. */
export function isOwnInstallationMarker(site: Installation, marker: string): boolean {
  return listRootKeyIds(site).some((id) => id === marker.split('\n')[0]);
}

const parseLayout = (marker: string) => marker.split('\n')[1]?.split(VERSION_SEPARATOR)[0];

/** The host's name, if the marker is that of an installation on one host. */
export const findSingleHost = (marker: string): string | undefined =>
  /^\w+ on ([^,]+)$/u.exec(parseLayout(marker) ?? '')?.[1];

/** Lists the reasons why a host belongs to another installation. */
export async function findConflicts(
  site: Installation,
  host: string,
  canChangeLayout: boolean,
): Promise<string[]> {
  const marker = await runOnHost(
    site,
    host,
    `cat ${INSTALLATION_MARKER_FILE} 2>/dev/null || ls -A ${CONFIG_ROOT} 2>/dev/null | head -n 1`,
  );
  if (marker === '') return [];
  const layout = parseLayout(marker);
  if (layout === undefined)
    return [`${host} has a ${CONFIG_ROOT} that "colonnade deploy apply" did not write`];
  const { secrets } = site;
  if (!hasRootKey(site, 'root-key') && !isRotationRequested(site))
    return [
      `Colonnade is already installed, but ${secrets.path('root-key')} is missing. Restore it, or run "colonnade deploy recover"`,
    ];
  if (!isOwnInstallationMarker(site, marker))
    return [
      `${host} was installed with another root key: put the secrets of that installation into ${secrets.path('')}. If its root key was changed, this copy of them is outdated`,
    ];
  const isSameRuntime = layout.split(' ')[0] === describeLayout(site).split(' ')[0];
  if (layout === describeLayout(site) || (canChangeLayout && isSameRuntime) || isReplacement(site, layout))
    return [];
  if (isSameRuntime && site.isCluster && findSingleHost(marker) === host)
    return [
      `${host} is installed as a single host. To grow it into a cluster, list ${host} first in "hosts", and run "colonnade deploy apply"`,
    ];
  const spareHint = site.isCluster
    ? '. To replace one of these hosts, put the spare at its position in "hosts" while the other two run'
    : '';
  return [`${host} belongs to an installation with ${layout}: to change that, restore a backup${spareHint}`];
}

/** Whether the only change from this layout is that a spare has replaced one server host. */
function isReplacement(site: Installation, layout: string): boolean {
  const servers = listHostsRunningPart(site, 'nats');
  const before = layout.split(/ on |, /u).slice(1, 4);
  const changed = before.filter((host, index) => host !== servers[index]);
  return (
    site.isCluster &&
    before.length === 3 &&
    layout === describeLayout(site, before) &&
    changed.length === 1 &&
    !changed.some((host) => site.hosts.includes(host)) &&
    !servers.some((host) => site.missing.has(host))
  );
}
