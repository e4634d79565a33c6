import { connectBus, exchangeUser } from '@colonnade/bus';
import { ColonnadeError } from '@colonnade/contracts';
import { jetstreamManager, type StreamInfo } from '@nats-io/jetstream';
import { connect, type NatsConnection, nkeyAuthenticator } from '@nats-io/transport-node';
import { natsUrl } from '../config/nats.ts';
import { addressesOf, hostsOf, type Installation } from '../installation.ts';
import type { NatsPart } from '../parts.ts';

/** A logger for the bus of a command, which reports faults itself. */
export const QUIET = { info() {}, warn() {}, error() {} };

/** Does some work as a NATS user, at one host or at any. The user `exchange` owns the inboxes on the exchange. */
export async function withNats<T>(
  site: Installation,
  user: 'operator' | 'backup' | 'exchange',
  work: (nats: NatsConnection) => Promise<T>,
  host?: string,
): Promise<T> {
  const part = user === 'exchange' ? user : 'nats';
  const nkey =
    user === 'exchange'
      ? exchangeUser(site.secrets.get('exchange-key'), 'EXCHANGE').getSeed()
      : Buffer.from(site.secrets.nkey(user).seed);
  const nats = await connect({
    servers: host === undefined ? addressesOf(site, part) : `${host}:${site.ports[part]}`,
    authenticator: nkeyAuthenticator(nkey),
    inboxPrefix: `_INBOX.${user}`,
    tls: { ca: site.secrets.get('ca.crt') },
    timeout: 5000,
    reconnect: false,
  });
  try {
    return await work(nats);
  } finally {
    await nats.close();
  }
}

/** Every stream of NATS and of the exchange. @throws Error if one of them does not answer */
export async function listAllStreams(site: Installation): Promise<StreamInfo[]> {
  const inboxes = site.description.exchange ? await withNats(site, 'exchange', listStreams) : [];
  return [...(await withNats(site, 'backup', listStreams)), ...inboxes];
}

async function listStreams(nats: NatsConnection): Promise<StreamInfo[]> {
  const manager = await jetstreamManager(nats, { checkAPI: false });
  const names = await Array.fromAsync(manager.streams.names());
  return await Promise.all(names.map((name) => manager.streams.info(name)));
}

/** The hosts that have a current copy of a stream. */
export function copiesOf(site: Installation, { cluster }: StreamInfo): readonly string[] {
  if (!site.isCluster) return site.hosts;
  const followers = (cluster?.replicas ?? []).filter(({ current, offline }) => current && !offline);
  return cluster?.leader ? [cluster.leader, ...followers.map(({ name }) => name)] : [];
}

/** @throws Error unless this server has a current copy of every stream */
export async function probeNats(site: Installation, part: NatsPart, host: string): Promise<string> {
  const streams = await withNats(site, part === 'nats' ? 'operator' : part, listStreams, host);
  const behind = streams.filter((stream) => !copiesOf(site, stream).includes(host));
  if (behind.length > 0)
    throw new Error(`no current copy of ${behind.map(({ config }) => config.name).join(', ')}`);
  return `${streams.length} streams`;
}

/** Creates or updates the streams. @throws ColonnadeError `misconfigured` if that removes space or a reader, without `mayRemove` */
export async function provisionStreams(site: Installation, mayRemove: boolean): Promise<void> {
  const { streams, settings } = site.description;
  await using bus = await connectBus({
    servers: natsUrl(site),
    user: 'provisioner',
    nkeySeed: site.secrets.nkey('provisioner').seed,
    name: 'deploy',
    caFile: site.secrets.path('ca.crt'),
    logger: QUIET,
  });
  const plan = await bus.planStreams({
    replicas: hostsOf(site, 'nats').length,
    maxAuditBytes: streams.audit_mib * 2 ** 20,
    maxEventsBytes: streams.events_mib * 2 ** 20,
    maxHookHistoryBytes: streams.hook_history_mib * 2 ** 20,
    maxSharedFilesBytes: (streams.shared_files_mib ?? 0) * 2 ** 20,
    kmsState: true,
    auditCopy: site.isCluster,
    auditWebhook: Boolean({ ...settings.all, ...settings['audit-sink'] }.AUDIT_WEBHOOK_CONFIG_FILE),
  });
  const losses = plan.changes.filter(({ removedBy }) => removedBy).map(({ text }) => text);
  if (losses.length > 0 && !mayRemove) {
    throw new ColonnadeError(
      'misconfigured',
      `the description removes something (${losses.join('; ')}). If you mean it, run "colonnade deploy provision --shrink", then "colonnade deploy apply"`,
    );
  }
  await plan.apply();
  if (plan.changes.length > 0) site.say(`NATS: ${plan.changes.length} changes to streams and readers`);
}
