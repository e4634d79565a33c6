import {
  type BackupUpdate,
  type Bus,
  connectBus,
  connectInspector,
  deriveExchangeUserKey,
  findNatsVersionProblem,
  INBOX_STREAM_PREFIX,
} from '@colonnade/bus';
import {
  ColonnadeError,
  formatQuantity,
  type InstallationFault,
  kmsDescribeInstallation,
  kmsListKeys,
  RESTART_NATS_ADVICE,
  startCall,
  type Vitals,
} from '@colonnade/contracts';
import { poll } from '@colonnade/service-kit/retry';
import { jetstreamManager, type StreamInfo } from '@nats-io/jetstream';
import { AuthorizationError, connect, type NatsConnection, nkeyAuthenticator } from '@nats-io/transport-node';
import { describeBackupSchedule } from '../backup/hosts.ts';
import { LAST_BACKUP_FILE, LAST_PROVEN_BACKUP_FILE } from '../backup/manifest.ts';
import { DEFAULT_EVENTS_STREAM_MIB, PEER_REMOVAL_USER, REMOVE_PEER_SUBJECT } from '../config/nats.ts';
import {
  filterReachable,
  getMinReplicas,
  type Installation,
  listHostsRunningPart,
  listInstances,
  withEventsWorkload,
} from '../installation.ts';
import { type NatsPart, SERVICES } from '../parts.ts';
import { listUnmonitoredCertificates } from '../unmonitored-certificates.ts';
import { toExpiredCertificateError } from './expired-certificate.ts';

/** A silent bus logger, for commands that report errors themselves. */
export const SILENT_LOGGER = { info() {}, warn() {}, error() {} };

/** Never returns an empty list, because the client would then connect to localhost. */
function listServerUrls(site: Installation, part: NatsPart): string[] {
  const hosts = listHostsRunningPart(site, part);
  const reachableHosts = filterReachable(site, hosts);
  return (reachableHosts.length > 0 ? reachableHosts : hosts).map(
    (host) => `tls://${host}:${site.ports[part]}`,
  );
}

/** Runs `work` as a NATS user, on the given host or on any. The `exchange` user owns the inboxes on the exchange. */
export async function withNats<T>(
  site: Installation,
  user: 'operator' | 'backup' | 'exchange',
  work: (nats: NatsConnection) => Promise<T>,
  host?: string,
): Promise<T> {
  const part = user === 'exchange' ? user : 'nats';
  const nkey =
    user === 'exchange'
      ? deriveExchangeUserKey(site.secrets.get('exchange-key'), 'EXCHANGE').getSeed()
      : Buffer.from(site.secrets.nkey(user).seed);
  const nats = await connect({
    servers: host === undefined ? listServerUrls(site, part) : `${host}:${site.ports[part]}`,
    authenticator: nkeyAuthenticator(nkey),
    inboxPrefix: `_INBOX.${user}`,
    tls: { ca: site.secrets.get('ca.crt') },
    timeout: site.timeoutMs ?? 5000,
    reconnect: false,
  }).catch((cause: unknown) => {
    if (!(cause instanceof AuthorizationError))
      throw toExpiredCertificateError(site, part === 'nats' ? 'NATS' : 'the exchange', cause) ?? cause;
    throw new ColonnadeError(
      'unavailable',
      `NATS rejects the credentials in ${site.secrets.path('')} (${cause.message}). If they were renewed or recovered in another folder, use that folder's secrets`,
      { cause },
    );
  });
  try {
    return await work(nats);
  } finally {
    await nats.close();
  }
}

/** Every stream of NATS and of the exchange. @throws Error if one of them does not answer */
export async function listAllStreams(site: Installation): Promise<StreamInfo[]> {
  const inboxes = site.config.exchange ? await withNats(site, 'exchange', createStreamLister(site)) : [];
  return [...(await withNats(site, 'backup', createStreamLister(site))), ...inboxes];
}

function createStreamLister({ timeoutMs: timeout = 5000 }: Installation) {
  return async (nats: NatsConnection): Promise<StreamInfo[]> => {
    const manager = await jetstreamManager(nats, { checkAPI: false, timeout });
    const names = await Array.fromAsync(manager.streams.names());
    return await Promise.all(names.map((name) => manager.streams.info(name)));
  };
}

/** The hosts that have a current copy of a stream. */
export function listCurrentReplicas(site: Installation, { cluster, config }: StreamInfo): readonly string[] {
  if (!site.isCluster)
    return listHostsRunningPart(site, config.name.startsWith(INBOX_STREAM_PREFIX) ? 'exchange' : 'nats');
  const followers = (cluster?.replicas ?? []).filter(({ current, offline }) => current && !offline);
  return cluster?.leader ? [cluster.leader, ...followers.map(({ name }) => name)] : [];
}

/** @throws Error unless this server has a current copy of every stream */
export async function probeNats(site: Installation, part: NatsPart, host: string): Promise<string> {
  const streams = await withNats(site, part === 'nats' ? 'operator' : part, createStreamLister(site), host);
  const laggingStreams = streams.filter((stream) => !listCurrentReplicas(site, stream).includes(host));
  if (laggingStreams.length > 0)
    throw new Error(`no current copy of ${laggingStreams.map(({ config }) => config.name).join(', ')}`);
  return `${streams.length} streams`;
}

/** Whether this machine can sign in to a server, whatever the state of its streams. */
export function canReachNats(site: Installation, part: NatsPart, host: string): Promise<boolean> {
  return withNats(site, part === 'nats' ? 'operator' : part, async () => true, host).catch(() => false);
}

const NOT_A_MEMBER = 10_044;

/**
 * Takes a lost server out of its cluster, which then copies its streams to the spare.
 * @throws Error if the spare has not joined the cluster yet
 */
export async function removePeer(
  site: Installation,
  part: NatsPart,
  lost: string,
  spare: string,
): Promise<void> {
  const seed =
    part === 'nats'
      ? Buffer.from(site.secrets.nkey(PEER_REMOVAL_USER).seed)
      : deriveExchangeUserKey(site.secrets.get('exchange-key'), 'SYS').getSeed();
  const user = part === 'nats' ? PEER_REMOVAL_USER : 'pillar-api';
  await withNats(site, part === 'nats' ? 'operator' : part, createStreamLister(site), spare);
  // Connect to the spare, which is the only server sure to have this user's current permissions.
  const nats = await connect({
    servers: `${spare}:${site.ports[part]}`,
    authenticator: nkeyAuthenticator(seed),
    inboxPrefix: `_INBOX.${user}`,
    tls: { ca: site.secrets.get('ca.crt') },
    timeout: 5000,
    reconnect: false,
  });
  const reply = await nats
    .request(REMOVE_PEER_SUBJECT, JSON.stringify({ peer: lost }), { timeout: 10_000 })
    .finally(() => nats.close());
  const { error } = reply.json<{ error?: { err_code: number; description: string } }>();
  if (error && error.err_code !== NOT_A_MEMBER) throw new Error(error.description);
}

export async function listRunningProcesses(site: Installation): Promise<{ name: string; version: string }[]> {
  await using inspector = await connectInspector(buildConnectionOptions(site, 'operator'));
  return await inspector.listServices(1000);
}

/** Asks crypto-kms which installation its keys belong to. @throws Error if it is down */
export async function fetchInstallationId(site: Installation): Promise<string> {
  await using inspector = await connectInspector(buildConnectionOptions(site, 'operator'));
  return (await inspector.request(kmsDescribeInstallation, {}, startCall(site.timeoutMs ?? 5000)))
    .installation;
}

/** @throws Error if crypto-kms is down */
export async function fetchKeys(site: Installation) {
  await using inspector = await connectInspector(buildConnectionOptions(site, 'operator'));
  return (await inspector.request(kmsListKeys, {}, startCall(site.timeoutMs ?? 5000))).keys;
}

/** Asks the services once. @throws Error if NATS does not answer */
export async function surveyVitals(site: Installation): Promise<readonly Vitals[]> {
  await using inspector = await connectInspector(buildConnectionOptions(site, 'operator'));
  return (await inspector.survey()).vitals;
}

/** pillar-api takes a few seconds to accept or reject a keyring that crypto-kms has just created. */
const NEW_KEYRING_TIMEOUT_MS = 15_000;

/** Asks until the services report a fault, or accept the keyring. @throws Error if NATS does not answer */
export async function fetchInstallationFaults(site: Installation): Promise<InstallationFault[]> {
  await using inspector = await connectInspector(buildConnectionOptions(site, 'operator'));
  let faults: InstallationFault[] = [];
  await poll({ timeoutMs: NEW_KEYRING_TIMEOUT_MS, pause: 500, signal: site.signal }, async () => {
    faults = (await surveyVitals(site)).flatMap(({ installation_fault }) => installation_fault ?? []);
    if (faults.length > 0) return true;
    return (await inspector.request(kmsDescribeInstallation, {}, startCall(5000))).has_store;
  });
  return faults;
}

/** @throws Error if this server is too old for a cluster */
export async function checkNatsVersion(site: Installation, part: NatsPart, host: string): Promise<string> {
  const read = async ({ info }: NatsConnection) => info?.version ?? '';
  return requireSupportedNatsVersion(
    await withNats(site, part === 'nats' ? 'operator' : part, read, host),
    site.isCluster,
  );
}

/** @returns the version @throws Error if it is too old for a cluster */
export function requireSupportedNatsVersion(version: string, isCluster: boolean): string {
  const problem = isCluster ? findNatsVersionProblem(version, true) : undefined;
  if (problem === undefined) return version;
  throw new Error(problem);
}

/** @throws Error if a stream is not acknowledging a service's messages */
export async function checkStalledStreams(site: Installation): Promise<string> {
  await using inspector = await connectInspector({
    ...buildConnectionOptions(site, 'operator'),
    timeoutMs: site.timeoutMs ?? 5000,
  });
  const { stalledStreams } = await inspector.readStorage();
  if (stalledStreams.length === 0) return 'no service is stuck waiting for a stream';
  throw new Error(`NATS stores nothing in ${stalledStreams.join(', ')}. ${RESTART_NATS_ADVICE}`);
}

/** @throws Error if NATS does not answer */
export async function writeBackupUpdate(site: Installation, update: BackupUpdate): Promise<void> {
  await using bus = await connectBus({ ...buildConnectionOptions(site, 'provisioner'), user: 'provisioner' });
  await bus.writeDeployNotes(update);
}

function buildConnectionOptions(site: Installation, user: 'operator' | 'provisioner') {
  const { secrets } = site;
  return {
    servers: listServerUrls(site, 'nats').join(','),
    nkeySeed: secrets.nkey(user).seed,
    name: 'deploy',
    caFile: secrets.path('ca.crt'),
    logger: SILENT_LOGGER,
  };
}

/** @throws ColonnadeError `misconfigured` if `provisionStreams` would refuse colonnade.yaml */
export async function checkStreamChanges(site: Installation): Promise<void> {
  await using bus = await connectBus({ ...buildConnectionOptions(site, 'provisioner'), user: 'provisioner' });
  await planStreams(site, bus, false);
}

async function planStreams(site: Installation, bus: Bus, canRemove: boolean) {
  const { streams, settings } = site.config;
  const plan = await bus.planStreams({
    replicas: listHostsRunningPart(site, 'nats').length,
    maxAuditBytes: streams.audit_mib * 2 ** 20,
    maxEventsBytes: (streams.events_mib ?? DEFAULT_EVENTS_STREAM_MIB) * 2 ** 20,
    maxServiceEventsBytes: streams.service_events_mib && streams.service_events_mib * 2 ** 20,
    hasDefaultEventSizes: (streams.events_mib ?? streams.service_events_mib) === undefined,
    maxHookHistoryBytes: streams.hook_history_mib * 2 ** 20,
    maxSharedFilesBytes: (streams.shared_files_mib ?? 0) * 2 ** 20,
    kmsState: true,
    auditCopy: site.isCluster,
    auditWebhook: Boolean({ ...settings.all, ...settings['audit-sink'] }.AUDIT_WEBHOOK_CONFIG_FILE),
  });
  const losses = plan.changes.filter(({ removedBy }) => removedBy).map(({ text }) => text);
  if (losses.length > 0 && !canRemove) {
    const commands = site.config.kubernetes
      ? '"node lib/colonnade.cjs deploy provision --shrink --file /site/colonnade.yaml" in the pod of deployment/provision'
      : '"colonnade deploy provision --shrink", then "colonnade deploy apply"';
    throw new ColonnadeError(
      'misconfigured',
      `colonnade.yaml removes something (${losses.join('; ')}). If that is intended, run ${commands}`,
    );
  }
  return plan;
}

/**
 * Creates or updates the streams.
 * @throws ColonnadeError `misconfigured` if that would remove space or a reader and `canRemove` is false
 */
export async function provisionStreams(site: Installation, canRemove: boolean): Promise<void> {
  await using bus = await connectBus({ ...buildConnectionOptions(site, 'provisioner'), user: 'provisioner' });
  const plan = await planStreams(site, bus, canRemove);
  await plan.apply();
  for (const warning of plan.warnings) site.print(`warning: ${warning}`);
  await bus.writeDeployNotes({
    backupAt: site.secrets.find(LAST_BACKUP_FILE) || undefined,
    knownProvenAt: site.secrets.find(LAST_PROVEN_BACKUP_FILE) || undefined,
    ...describeBackupSchedule(site),
    certificates: listUnmonitoredCertificates(site),
    // Kubernetes schedules and replaces pods itself, so there is no placement to record.
    placement: site.config.kubernetes
      ? []
      : listInstances(site, SERVICES).map(({ part, host }) => ({ service: part, host })),
    minimums: site.config.kubernetes
      ? Object.fromEntries(
          SERVICES.map((service) => [
            service,
            withEventsWorkload(site, [service]).reduce((sum, name) => sum + getMinReplicas(site, name), 0),
          ]),
        )
      : {},
    servers: listHostsRunningPart(site, 'nats'),
  });
  if (plan.changes.length > 0)
    site.print(`NATS: ${formatQuantity(plan.changes.length, 'change')} to streams and readers`);
}
