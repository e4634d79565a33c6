// Facts that only `colonnade deploy` knows are stored in a stream's metadata, where pillar-api can read them from any
// host.
import { AUDIT_ANCHOR_STREAM, decode, encodeOrdered, int, type Vitals, zVitals } from '@colonnade/contracts';
import { jetstreamManager, type StreamInfo } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { z } from 'zod';
import { applyBackupUpdate, type BackupUpdate, findLastBackup, type LastBackup } from './backup-status.ts';
import { undefinedIfNotFound } from './not-found.ts';
import { requireColonnadeStream } from './ownership.ts';
import { fromNatsError } from './wire-error.ts';

const CERTIFICATES_KEY = 'colonnade.certificates';
const PLACEMENT_KEY = 'colonnade.placement';
const MINIMUMS_KEY = 'colonnade.minimums';
const SERVERS_KEY = 'colonnade.nats-servers';

const zMinimums = z.record(z.string(), int({ min: 0 }));
const zProcessPlacement = z.array(z.object({ service: z.string(), host: z.string() }));

/**
 * One entry for each service process. The audit-sink that writes the primary log is listed before the one that writes
 * the copy.
 */
export type ProcessPlacement = z.infer<typeof zProcessPlacement>;

export type DeployMetadata = BackupUpdate & {
  /** The certificates that no service can report on. This replaces the recorded list. */
  certificates?: Vitals['certificates'];
  /** Replaces the recorded placement. */
  placement?: ProcessPlacement;
  /** The fewest processes that each service should have, where there is no placement. */
  minimums?: Record<string, number>;
  /** The names of the NATS servers. */
  servers?: readonly string[];
};

/**
 * Stores the notes. Once this has been called, the installation is expected to have backups. Requires the `provisioner`
 * user.
 * @throws the server's error
 */
export async function writeDeployNotes(
  connection: NatsConnection,
  { certificates, placement, minimums, servers, ...backup }: DeployMetadata,
): Promise<void> {
  const { streams } = await jetstreamManager(connection, { checkAPI: false });
  const { metadata = {} } = requireColonnadeStream(await streams.info(AUDIT_ANCHOR_STREAM)).config;
  const notes = {
    ...applyBackupUpdate(metadata, backup),
    ...(certificates && { [CERTIFICATES_KEY]: encodeOrdered(zVitals.shape.certificates, certificates) }),
    ...(placement && { [PLACEMENT_KEY]: encodeOrdered(zProcessPlacement, placement) }),
    ...(minimums && { [MINIMUMS_KEY]: encodeOrdered(zMinimums, minimums) }),
    ...(servers && { [SERVERS_KEY]: servers.join(' ') }),
  };
  if (Object.entries(notes).every(([key, text]) => metadata[key] === text)) return;
  await streams.update(AUDIT_ANCHOR_STREAM, { metadata: { ...metadata, ...notes } });
}

/**
 * `lastBackup` is undefined if the installation does not expect backups.
 * @throws ColonnadeError `bus_unavailable`, `unavailable`
 */
export async function readDeployMetadata(connection: NatsConnection): Promise<{
  lastBackup: LastBackup | undefined;
  certificates: Vitals['certificates'];
  placement: ProcessPlacement;
  minimums: Record<string, number>;
}> {
  const { streams } = await jetstreamManager(connection, { checkAPI: false });
  const info = await streams
    .info(AUDIT_ANCHOR_STREAM)
    .catch(undefinedIfNotFound)
    .catch((error) => Promise.reject(fromNatsError(error, AUDIT_ANCHOR_STREAM)));
  const {
    [CERTIFICATES_KEY]: certificatesJson = '[]',
    [PLACEMENT_KEY]: placementJson = '[]',
    [MINIMUMS_KEY]: minimumsJson = '{}',
  } = info?.config.metadata ?? {};
  return {
    lastBackup: info ? findLastBackup(info.config.metadata ?? {}, info.created) : undefined,
    certificates: decode(zVitals.shape.certificates, certificatesJson),
    placement: decode(zProcessPlacement, placementJson),
    minimums: decode(zMinimums, minimumsJson),
  };
}

/** Finds the recorded names of the NATS servers among streams that have already been read. */
export function findServerNames(streams: readonly StreamInfo[]): string[] {
  return streams.flatMap(({ config }) => config.metadata?.[SERVERS_KEY]?.split(' ') ?? []);
}
