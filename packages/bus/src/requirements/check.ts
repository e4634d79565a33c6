import { type BusUser, ColonnadeError, getBusPermissions, LIMITS, STREAMS } from '@colonnade/contracts';
import { type JetStreamManager, jetstreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import type { BusLogger } from '../logger.ts';
import { DEDICATED_ACCOUNT_ADVICE, describeForeignStream, isColonnadeStream } from '../ownership.ts';
import { createPing } from '../ping.ts';
import { retryWhileLeaderless } from '../retry-while-leaderless.ts';
import type { ExistingStreams } from '../streams.ts';
import { isNotPermitted } from '../wire-error.ts';
import { checkAccountLimits, type StreamRequirements } from './limits.ts';
import { listServerWarnings } from './server.ts';

const NO_JETSTREAM_MESSAGE =
  'JetStream is not available: enable "jetstream" both in the configuration of the server and for the account';
/** A service must start even while a stream has no leader. Readers check again before they take a message. */
const STARTUP_WAIT_MS = 1000;

/** Logs a warning if the server's version or message size falls short. Never rejects. */
export async function logServerWarnings(
  connection: NatsConnection,
  logger: BusLogger,
  payloadBytes: number = LIMITS.natsPayloadBytes,
): Promise<void> {
  // The server announces an account's own max_payload only after the login.
  await createPing(connection)().catch(() => undefined);
  for (const warning of connection.info ? listServerWarnings(connection.info, payloadBytes) : [])
    warn(connection, logger, warning);
}

/**
 * Checks the server, and those required streams that a service is permitted to look at.
 * @throws ColonnadeError `misconfigured`, naming every stream that belongs to another application
 */
export async function checkServiceRequirements(
  connection: NatsConnection,
  user: BusUser,
  logger: BusLogger,
): Promise<void> {
  await logServerWarnings(connection, logger);
  const { streams } = await jetstreamManager(connection, { checkAPI: false, timeout: STARTUP_WAIT_MS });
  const { publish } = getBusPermissions(user);
  const names = STREAMS.filter((name) => publish.includes(`$JS.API.STREAM.INFO.${name}`));
  const results = await Promise.allSettled(names.map((name) => streams.info(name)));
  if (results.some((result) => result.status === 'rejected' && lacksJetStream(result.reason)))
    warn(connection, logger, NO_JETSTREAM_MESSAGE);
  const configs = results.flatMap((result) => (result.status === 'fulfilled' ? result.value.config : []));
  assertNoObstacles(
    `${user} cannot use this NATS account`,
    configs.filter((config) => !isColonnadeStream(config)).map(describeForeignStream),
  );
}

/**
 * Checks that the account can hold the streams without touching those of other applications.
 * @param foreign other applications' streams that have one of Colonnade's names
 * @throws ColonnadeError `misconfigured`, listing every obstacle
 */
export async function checkProvisioningRequirements(
  connection: NatsConnection,
  requirements: StreamRequirements & { foreign: ExistingStreams },
  logger: BusLogger,
): Promise<void> {
  const { streams, present, foreign } = requirements;
  const manager = await jetstreamManager(connection, { checkAPI: false });
  const account = await retryWhileLeaderless(() => manager.getAccountInfo());
  // A server without JetStream may pass requests on to others, whose topology it doesn't announce.
  const { jetstream, cluster } = connection.info ?? {};
  if (jetstream && cluster && streams.some((stream) => stream.num_replicas === 1))
    warn(
      connection,
      logger,
      'streams with one copy stop when their server does: set NATS_REPLICAS=3 in a cluster',
    );
  const addsCopies = streams.some(
    ({ name, num_replicas = 1 }) => num_replicas > (present.get(name)?.num_replicas ?? 1),
  );
  assertNoObstacles('nothing was changed, because NATS cannot hold the streams', [
    ...streams.flatMap(({ name }) => foreign.get(name) ?? []).map(describeForeignStream),
    ...(await findOverlaps(manager, requirements)),
    ...(jetstream && !cluster && addsCopies
      ? ['the server is not part of a cluster, so it can keep only one copy: set NATS_REPLICAS=1']
      : []),
    ...checkAccountLimits(account, requirements),
  ]);
}

/**
 * A `catch` handler for provisioning that gives the remedy if a permission is missing or JetStream is off. Either may
 * end with a server's restart, so a retry can help.
 */
export function rethrowWithAccessAdvice(cause: Error): never {
  if (isNotPermitted(cause)) {
    const fix = 'give the provisioner the permissions that "provision nats-permissions" prints';
    throw new ColonnadeError('bus_unavailable', `${cause.message}: ${fix}`, { cause });
  }
  throw lacksJetStream(cause)
    ? new ColonnadeError('bus_unavailable', NO_JETSTREAM_MESSAGE, { cause })
    : cause;
}

/** The client doesn't export this error's class. */
function lacksJetStream(error: unknown): boolean {
  return error instanceof Error && error.name === 'JetStreamNotEnabled';
}

/** Finds streams with other names that already store the subjects of a stream that is yet to be created. */
async function findOverlaps(
  manager: JetStreamManager,
  { streams, present }: StreamRequirements,
): Promise<string[]> {
  const overlaps: string[] = [];
  for (const { name, subjects } of streams.filter((stream) => !present.has(stream.name))) {
    for (const subject of subjects) {
      const holders = await retryWhileLeaderless(() => Array.fromAsync(manager.streams.names(subject)));
      for (const holder of holders.filter((other) => other !== name))
        overlaps.push(
          `the stream ${holder} already stores subjects in ${subject}: ${DEDICATED_ACCOUNT_ADVICE}`,
        );
    }
  }
  return overlaps;
}

function warn(connection: NatsConnection, logger: BusLogger, warning: string): void {
  logger.warn({ server: connection.getServer() }, `NATS: ${warning}`);
}

function assertNoObstacles(heading: string, obstacles: readonly string[]): void {
  if (obstacles.length > 0)
    throw new ColonnadeError('misconfigured', `${heading}:\n  ${obstacles.join('\n  ')}`);
}
