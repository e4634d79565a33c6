import { hostname } from 'node:os';
import { type BusUser, ColonnadeError, inboxPrefix } from '@colonnade/contracts';
import type { Flows } from '@colonnade/service-kit/flow';
import { connect, errors, type NatsConnection } from '@nats-io/transport-node';
import type { BusLogger } from './logger.ts';
import { authenticateWith } from './nkey.ts';
import { PINGS } from './pings.ts';
import { withIdentityCheck } from './server-identity.ts';
import { orderServers, parseServer } from './server-order.ts';

export type BusOptions = {
  /** A comma-separated list of `nats://host:port` addresses. Remote hosts require TLS. */
  servers: string;
  user: BusUser;
  /** Seed of the user's nkey, `SU…`. */
  nkeySeed: string;
  /** Shown in the server's connection list. */
  name: string;
  /** A PEM file with the servers' CA, reread on every connection. Defaults to the system's trusted CAs. */
  caFile?: string | undefined;
  /** The host name to report in the vitals. Defaults to the system's host name. */
  hostName?: string | undefined;
  /** The connection timeout for each server. */
  limitMs?: number;
  logger: BusLogger;
  /** The process's flows. The bus adds one for each consumer, and includes them all in the vitals. */
  flows?: Flows | undefined;
  /** Called when the connection closes permanently, unless the bus was disposed of. */
  onClosed?: (error: ColonnadeError) => void;
};

const LIMIT_MS = 20_000;
/** The connection timeout in a cluster. It is short so that the client quickly moves on from an unresponsive server. */
const CLUSTER_LIMIT_MS = 5000;
/**
 * The ping interval for a single local server. It is long because such a server can only be slow, not unreachable, and
 * reconnecting would lose the messages in flight.
 */
const LOCAL_PING_MS = 10_000;

/**
 * Opens a connection that reconnects indefinitely and uses the user's own inbox prefix.
 * @throws ColonnadeError `bus_unavailable` if no trusted server accepts the key, `misconfigured` if the seed is invalid
 */
export async function openConnection(options: BusOptions): Promise<NatsConnection> {
  const servers = options.servers.split(',').map((s) => s.trim());
  const { limitMs: timeout = servers.length > 1 ? CLUSTER_LIMIT_MS : LIMIT_MS } = options;
  const isLocal = servers.length === 1 && servers.every(isOnThisHost);
  const authenticator = authenticateWith(options.nkeySeed);
  try {
    return await connect({
      servers: orderServers(servers, options.hostName ?? hostname()),
      noRandomize: true,
      authenticator,
      timeout,
      name: options.name,
      inboxPrefix: inboxPrefix(options.user),
      maxReconnectAttempts: -1,
      // Without this, the client gives up after two failed logins, and a busy server rejects any login that takes two
      // seconds.
      ignoreAuthErrorAbort: true,
      reconnectTimeWait: 250,
      reconnectJitter: 250,
      pingInterval: isLocal ? LOCAL_PING_MS : PINGS.everyMs,
      maxPingOut: PINGS.unanswered,
      ignoreClusterUpdates: false,
      // Skip the two stack traces that the client captures for each request, because our errors have their own.
      noAsyncTraces: true,
      ...tlsOf(servers, options),
    });
  } catch (thrown) {
    throw new ColonnadeError('bus_unavailable', describeConnectError(thrown, options, timeout), {
      cause: thrown,
    });
  }
}

/** Distinguishes a hung server, a rejected login and an unreachable server, because each needs a different fix. */
function describeConnectError(thrown: unknown, { servers, user }: BusOptions, limitMs: number): string {
  if (thrown instanceof errors.TimeoutError) return `NATS at ${servers} does not answer within ${limitMs} ms`;
  const message = thrown instanceof Error ? thrown.message : String(thrown);
  const isRefused =
    thrown instanceof errors.AuthorizationError || thrown instanceof errors.UserAuthenticationExpiredError;
  return isRefused
    ? `NATS at ${servers} does not accept user ${user}: ${message}`
    : `NATS at ${servers} cannot be reached: ${message}`;
}

/** These options reject a server without TLS, so that an attacker cannot downgrade the connection. */
function tlsOf(servers: readonly string[], { caFile, logger }: BusOptions) {
  if (caFile === undefined && servers.every(isOnThisHost)) return {};
  return { tls: withIdentityCheck(caFile === undefined ? {} : { caFile }, logger) };
}

function isOnThisHost(server: string): boolean {
  const url = parseServer(server);
  return url?.protocol === 'nats:' && /^(?:localhost|127(?:\.\d+){3}|\[::1\])$/u.test(url.hostname);
}

type ConnectionWatch = {
  isConnected(): boolean;
  /** Marks the upcoming close as intentional. */
  expectEnd(): void;
};

/** Logs status changes and tracks whether the connection is up. Calls `onClosed` if it closes unexpectedly. */
export function watchConnection(
  connection: NatsConnection,
  { logger, onClosed }: Pick<BusOptions, 'logger' | 'onClosed'>,
): ConnectionWatch {
  let connected = true;
  let endExpected = false;
  void connection.closed().then((cause) => {
    if (endExpected) return;
    const why = cause instanceof Error ? cause.message : 'no reason given';
    const error = new ColonnadeError(
      'bus_unavailable',
      `the connection to NATS is closed, and will not reconnect: ${why}`,
      {
        cause,
      },
    );
    logger.error({ err: error }, 'bus closed');
    onClosed?.(error);
  });
  void (async () => {
    for await (const status of connection.status()) {
      if (status.type === 'disconnect') connected = false;
      if (status.type === 'reconnect') connected = true;
      if (status.type === 'disconnect' || status.type === 'error')
        logger.warn(
          { status: status.type, error: 'error' in status ? String(status.error) : undefined },
          'bus status',
        );
      else if (status.type === 'reconnect') logger.info({ status: status.type }, 'bus status');
    }
    connected = false;
  })();
  return {
    isConnected: () => connected && !connection.isClosed(),
    expectEnd() {
      endExpected = true;
    },
  };
}
