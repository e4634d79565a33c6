import { hostname } from 'node:os';
import { type BusUser, ColonnadeError, inboxPrefix } from '@colonnade/contracts';
import type { FlowHealthRegistry } from '@colonnade/service-kit/flow';
import { checkKeyPair } from '@colonnade/service-kit/watch-files';
import { connect, errors, type NatsConnection, type TlsOptions } from '@nats-io/transport-node';
import type { BusLogger } from './logger.ts';
import { createAuthenticator } from './nkey.ts';
import { PING_SETTINGS } from './ping-settings.ts';
import { orderServersLocalFirst, parseServerUrl } from './server-order.ts';

export type BusOptions = {
  /** A comma-separated list of `nats://host:port` addresses. Remote hosts require TLS. */
  servers: string;
  user: BusUser;
  /** Seed of the user's nkey, `SU…`, or the contents of a `.creds` file. */
  nkeySeed: string;
  /** Shown in the server's connection list. */
  name: string;
  /** A PEM file with the servers' CA, reread on every connection. Defaults to the system's trusted CAs. */
  caFile?: string | undefined;
  /** The setting that errors name for `caFile`, unless it is the bus's own. */
  caSetting?: string;
  /** A client certificate and its key, as PEM files that are reread on every connection. */
  certFile?: string | undefined;
  keyFile?: string | undefined;
  /** The host name to report in the vitals. Defaults to the system's host name. */
  hostName?: string | undefined;
  /** The connection timeout for each server. */
  timeoutMs?: number;
  logger: BusLogger;
  /** The process's flows. The bus adds one for each consumer, and includes them all in the vitals. */
  flows?: FlowHealthRegistry | undefined;
  /** Called when the connection closes permanently, unless the bus was disposed of. */
  onClosed?: (error: ColonnadeError) => void;
};

const CONNECT_TIMEOUT_MS = 20_000;
/** The connection timeout in a cluster. It is short so that the client quickly moves on from an unresponsive server. */
const CLUSTER_CONNECT_TIMEOUT_MS = 5000;
/**
 * The ping interval for a single local server. It is long because such a server can only be slow, not unreachable, and
 * reconnecting would lose the messages in flight.
 */
const LOCAL_PING_MS = 10_000;
/** With credentials of about this length, a login exceeds the default `max_control_line` of 4096 bytes. */
const LONG_CREDENTIALS_CHARS = 3800;

/**
 * Opens a connection that reconnects indefinitely and uses the user's own inbox prefix.
 * @throws ColonnadeError `bus_unavailable` if no trusted server accepts the key, `misconfigured` if the seed or the
 * client certificate is invalid
 */
export async function openConnection(options: BusOptions): Promise<NatsConnection> {
  const servers = options.servers.split(',').map((server) => server.trim());
  const { timeoutMs: timeout = servers.length > 1 ? CLUSTER_CONNECT_TIMEOUT_MS : CONNECT_TIMEOUT_MS } =
    options;
  const isLocal = servers.length === 1 && servers.every(isOnThisHost);
  const authenticator = createAuthenticator(options.nkeySeed);
  const tls = buildTlsOptions(servers, options);
  let hasSentLogin = false;
  try {
    return await connect({
      servers: orderServersLocalFirst(servers, options.hostName ?? hostname()),
      noRandomize: true,
      authenticator(nonce) {
        hasSentLogin = true;
        return authenticator(nonce);
      },
      timeout,
      name: options.name,
      inboxPrefix: inboxPrefix(options.user),
      maxReconnectAttempts: -1,
      // Without this, the client gives up after two failed logins, and a busy server rejects any login that takes two
      // seconds.
      ignoreAuthErrorAbort: true,
      reconnectTimeWait: 250,
      reconnectJitter: 250,
      pingInterval: isLocal ? LOCAL_PING_MS : PING_SETTINGS.everyMs,
      maxPingOut: PING_SETTINGS.unanswered,
      ignoreClusterUpdates: false,
      // Skip the two stack traces that the client captures for each request, because our errors have their own.
      noAsyncTraces: true,
      ...tls,
    });
  } catch (error) {
    const hints = hasSentLogin ? listHangUpHints(options, 'tls' in tls) : [];
    throw new ColonnadeError('bus_unavailable', describeConnectError(error, options, timeout, hints), {
      cause: error,
    });
  }
}

/** Distinguishes a hung server, a rejected login and an unreachable server, because each needs a different fix. */
function describeConnectError(
  error: unknown,
  options: BusOptions,
  timeoutMs: number,
  hangUpHints: readonly string[],
): string {
  const { servers, user, caSetting = `${getSettingPrefix(user)}_CA_FILE` } = options;
  if (error instanceof errors.TimeoutError)
    return `NATS at ${servers} does not answer within ${timeoutMs} ms`;
  const message = error instanceof Error ? error.message : String(error);
  if (/alert (?:certificate|bad certificate|unknown ca)/u.test(message))
    return `NATS at ${servers} requires a valid client certificate from a CA that it trusts: check ${describeCertificateSettings(user)}`;
  // Node.js adds advice about its own flags after a semicolon.
  if (/unable to (?:verify|get)|self.signed/u.test(message))
    return `NATS at ${servers} cannot be reached: ${message.split(';')[0]}. Its certificate must come from a trusted CA, such as one in ${caSetting}`;
  const isRefused =
    error instanceof errors.AuthorizationError || error instanceof errors.UserAuthenticationExpiredError;
  return isRefused
    ? `NATS at ${servers} does not accept user ${user}: ${message}`
    : [`NATS at ${servers} cannot be reached: ${message}`, ...hangUpHints].join('. ');
}

/** Lists the likely reasons for a server to hang up during the login, because its own often doesn't reach the client. */
function listHangUpHints({ user, nkeySeed }: BusOptions, hasTls: boolean): string[] {
  const certificateHint = `If it requires a client certificate, check ${describeCertificateSettings(user)}`;
  const lengthHint = `The JWT of ${user} may be too long for it: set max_control_line to 16384 on every server`;
  return [
    ...(hasTls ? [certificateHint] : []),
    ...(nkeySeed.length >= LONG_CREDENTIALS_CHARS ? [lengthHint] : []),
  ];
}

/** These options reject a server without TLS, so that an attacker cannot downgrade the connection. */
function buildTlsOptions(servers: readonly string[], options: BusOptions) {
  const { caFile } = options;
  const certificate = resolveClientCertificate(options);
  if (caFile === undefined && certificate === undefined && servers.every(isOnThisHost)) return {};
  return { tls: { ...(caFile !== undefined && { caFile }), ...certificate } };
}

/** @throws ColonnadeError `misconfigured` */
function resolveClientCertificate({ certFile, keyFile, user }: BusOptions): TlsOptions | undefined {
  if (certFile === undefined && keyFile === undefined) return undefined;
  if (certFile === undefined || keyFile === undefined)
    throw new ColonnadeError('misconfigured', `set both ${describeCertificateSettings(user)}, or neither`);
  checkKeyPair(certFile, keyFile);
  return { certFile, keyFile };
}

const getSettingPrefix = (user: BusUser): string => (user === 'operator' ? 'COLONNADE_NATS' : 'NATS');

function describeCertificateSettings(user: BusUser): string {
  return `${getSettingPrefix(user)}_CERT_FILE and ${getSettingPrefix(user)}_KEY_FILE`;
}

function isOnThisHost(server: string): boolean {
  const url = parseServerUrl(server);
  return url?.protocol === 'nats:' && /^(?:localhost|127(?:\.\d+){3}|\[::1\])$/u.test(url.hostname);
}

type ConnectionWatch = {
  hasStayedConnectedSince(timeMs: number): boolean;
  isConnected(): boolean;
  /** Marks the upcoming close as intentional. */
  expectClose(): void;
};

/** Logs status changes and tracks whether the connection is up. Calls `onClosed` if it closes unexpectedly. */
export function watchConnection(
  connection: NatsConnection,
  { logger, onClosed }: Pick<BusOptions, 'logger' | 'onClosed'>,
): ConnectionWatch {
  let connected = true;
  let connectedAtMs = Date.now();
  let isCloseExpected = false;
  void connection.closed().then((cause) => {
    if (isCloseExpected) return;
    const reason = cause instanceof Error ? cause.message : 'no reason given';
    const error = new ColonnadeError(
      'bus_unavailable',
      `the connection to NATS is closed, and will not reconnect: ${reason}`,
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
      if (status.type === 'reconnect') {
        connected = true;
        connectedAtMs = Date.now();
      }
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
    hasStayedConnectedSince: (timeMs) => connected && connectedAtMs < timeMs,
    expectClose() {
      isCloseExpected = true;
    },
  };
}
