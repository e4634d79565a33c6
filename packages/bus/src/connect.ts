import { hostname } from 'node:os';
import { type BusUser, ColonnadeError, inboxPrefix } from '@colonnade/contracts';
import { connect, errors, type NatsConnection } from '@nats-io/transport-node';
import type { BusLogger } from './logger.ts';
import { authenticateWith } from './nkey.ts';
import { PINGS } from './pings.ts';
import { orderServers, parseServer } from './server-order.ts';

export type BusOptions = {
  /** One or several `nats://host:port`, separated by commas. Other hosts are reached only over TLS. */
  servers: string;
  user: BusUser;
  /** Seed of the user's nkey, `SU…`. */
  nkeySeed: string;
  /** Shown in the server's connection list. */
  name: string;
  /** CA of the servers, PEM; read anew at each connection. Without it the authorities the system knows count. */
  caFile?: string | undefined;
  /** The host that the vitals name. Default: the system's host name. */
  hostName?: string | undefined;
  /** How long each server may take to let us in. */
  limitMs?: number;
  logger: BusLogger;
  /** Called when the connection has ended for good, and nobody has disposed of the bus. */
  onClosed?: (error: ColonnadeError) => void;
};

const LIMIT_MS = 20_000;
/** With several servers, a silent one must not keep the client from the others for long. */
const CLUSTER_LIMIT_MS = 5000;
/** A lone server on this host can only be slow, and reconnecting would lose the messages in flight. */
const LOCAL_PING_MS = 10_000;

/**
 * Opens one connection that reconnects for ever, with the user's own inbox prefix.
 * @throws ColonnadeError `bus_unavailable` when no server answers, knows the key or can be trusted, `misconfigured` when the seed is none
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
      // Otherwise the client gives up after two refusals, and a busy server refuses a login that takes two seconds.
      ignoreAuthErrorAbort: true,
      reconnectTimeWait: 250,
      reconnectJitter: 250,
      pingInterval: isLocal ? LOCAL_PING_MS : PINGS.everyMs,
      maxPingOut: PINGS.unanswered,
      ignoreClusterUpdates: false,
      // The client would capture two stack traces for each request. Our errors have their own.
      noAsyncTraces: true,
      ...tlsOf(servers, options.caFile),
    });
  } catch (thrown) {
    throw new ColonnadeError('bus_unavailable', whyNot(thrown, options, timeout), { cause: thrown });
  }
}

/** Says whether the server hangs, refuses or is absent, because each needs a different fix. */
function whyNot(thrown: unknown, { servers, user }: BusOptions, limitMs: number): string {
  if (thrown instanceof errors.TimeoutError) return `NATS at ${servers} does not answer within ${limitMs} ms`;
  const message = thrown instanceof Error ? thrown.message : String(thrown);
  const isRefused =
    thrown instanceof errors.AuthorizationError || thrown instanceof errors.UserAuthenticationExpiredError;
  return isRefused
    ? `NATS at ${servers} does not accept user ${user}: ${message}`
    : `NATS at ${servers} cannot be reached: ${message}`;
}

/** With these options, a server without TLS is refused, so that an attacker cannot strip it. */
function tlsOf(servers: readonly string[], caFile: string | undefined) {
  if (caFile !== undefined) return { tls: { caFile } };
  return servers.every(isOnThisHost) ? {} : { tls: {} };
}

function isOnThisHost(server: string): boolean {
  const url = parseServer(server);
  return url?.protocol === 'nats:' && /^(?:localhost|127(?:\.\d+){3}|\[::1\])$/u.test(url.hostname);
}

type ConnectionWatch = {
  isConnected(): boolean;
  /** From now on the connection may end. */
  expectEnd(): void;
};

/** Logs what becomes of a connection, and tells whether it stands now. An end that nobody expects is told to `onClosed`. */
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
