// What only `colonnade deploy` knows is kept as metadata of one stream, where pillar-api can read it from any host.
import { AUDIT_ANCHOR_STREAM, decode, encodeOrdered, type Vitals, zVitals } from '@colonnade/contracts';
import { jetstreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { z } from 'zod';
import { undefinedIfNotFound } from './not-found.ts';
import { fromNatsError } from './wire-error.ts';

const BACKUP = 'colonnade.last-backup';
const CERTIFICATES = 'colonnade.certificates';
const PLACEMENT = 'colonnade.placement';
const NEVER = 'never';

const zPlacement = z.array(z.object({ service: z.string(), host: z.string() }));

/** One entry for each process of a service. The audit-sink of the first log comes before that of the copy. */
export type Placement = z.infer<typeof zPlacement>;

/** `sinceMs` is the moment of the last backup. Before the first, it is the moment of the installation. */
export type LastBackup = { exists: boolean; sinceMs: number };

export type DeployNotes = {
  /** The moment of a backup, RFC 3339 in UTC. A later one that is noted stays. */
  backupAt?: string | undefined;
  /** The certificates that no service sees. They replace those that are noted. */
  certificates?: Vitals['certificates'];
  /** Replaces the placement that is noted. */
  placement?: Placement;
};

/** From the first call on, backups are expected. Only the user `provisioner` may. @throws Error of the server */
export async function writeDeployNotes(
  connection: NatsConnection,
  { backupAt, certificates, placement }: DeployNotes,
): Promise<void> {
  const { streams } = await jetstreamManager(connection, { checkAPI: false });
  const { metadata = {} } = (await streams.info(AUDIT_ANCHOR_STREAM)).config;
  const moments = [metadata[BACKUP], backupAt].filter((moment) => moment !== undefined && moment !== NEVER);
  const notes = {
    [BACKUP]: moments.sort().at(-1) ?? NEVER,
    ...(certificates && { [CERTIFICATES]: encodeOrdered(zVitals.shape.certificates, certificates) }),
    ...(placement && { [PLACEMENT]: encodeOrdered(zPlacement, placement) }),
  };
  if (Object.entries(notes).every(([key, text]) => metadata[key] === text)) return;
  await streams.update(AUDIT_ANCHOR_STREAM, { metadata: { ...metadata, ...notes } });
}

/** `lastBackup` is undefined where nobody expects backups. @throws ColonnadeError `bus_unavailable`, `unavailable` */
export async function readDeployNotes(connection: NatsConnection): Promise<{
  lastBackup: LastBackup | undefined;
  certificates: Vitals['certificates'];
  placement: Placement;
}> {
  const { streams } = await jetstreamManager(connection, { checkAPI: false });
  const info = await streams
    .info(AUDIT_ANCHOR_STREAM)
    .catch(undefinedIfNotFound)
    .catch((thrown) => Promise.reject(fromNatsError(thrown, AUDIT_ANCHOR_STREAM)));
  const {
    [BACKUP]: moment,
    [CERTIFICATES]: listed = '[]',
    [PLACEMENT]: placed = '[]',
  } = info?.config.metadata ?? {};
  const lists = {
    certificates: decode(zVitals.shape.certificates, listed),
    placement: decode(zPlacement, placed),
  };
  if (info === undefined || moment === undefined) return { lastBackup: undefined, ...lists };
  const exists = moment !== NEVER;
  return { lastBackup: { exists, sinceMs: Date.parse(exists ? moment : info.created) }, ...lists };
}
