import { connectBus } from '@colonnade/bus';
import { ColonnadeError } from '@colonnade/contracts';
import { jetstreamManager, type StreamInfo } from '@nats-io/jetstream';
import { connect, type NatsConnection, nkeyAuthenticator } from '@nats-io/transport-node';
import { natsUrl } from '../config/nats.ts';
import { hostsOf, type Installation } from '../installation.ts';
import { PORTS } from '../parts.ts';

/** Does some work as a NATS user, at any of `hosts`. */
export async function withNats<T>(
  site: Installation,
  user: 'operator' | 'backup',
  work: (nats: NatsConnection) => Promise<T>,
  hosts = hostsOf(site, 'nats'),
): Promise<T> {
  const nats = await connect({
    servers: hosts.map((host) => `${host}:${PORTS.nats}`),
    authenticator: nkeyAuthenticator(Buffer.from(site.secrets.nkey(user).seed)),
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

/** Every stream there is. @throws Error if one of them does not answer */
export async function listStreams(nats: NatsConnection): Promise<StreamInfo[]> {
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
export async function probeNats(site: Installation, host: string): Promise<string> {
  const streams = await withNats(site, 'operator', listStreams, [host]);
  const behind = streams.filter((stream) => !copiesOf(site, stream).includes(host));
  if (behind.length > 0)
    throw new Error(`no current copy of ${behind.map(({ config }) => config.name).join(', ')}`);
  return `${streams.length} streams`;
}

/** Creates or updates the streams. @throws ColonnadeError `misconfigured` if that removes space or a reader, without `mayRemove` */
export async function provisionStreams(site: Installation, mayRemove: boolean): Promise<void> {
  const { streams, settings } = site.description;
  const quiet = () => {};
  await using bus = await connectBus({
    servers: natsUrl(site),
    user: 'provisioner',
    nkeySeed: site.secrets.nkey('provisioner').seed,
    name: 'deploy',
    caFile: site.secrets.path('ca.crt'),
    logger: { info: quiet, warn: quiet, error: quiet },
  });
  const plan = await bus.planStreams({
    replicas: hostsOf(site, 'nats').length,
    maxAuditBytes: streams.audit_mib * 2 ** 20,
    maxEventsBytes: streams.events_mib * 2 ** 20,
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
