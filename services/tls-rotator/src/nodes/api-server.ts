import { type IncomingMessage, request } from 'node:http';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { expectServerName } from '@colonnade/service-kit/server-name';
import { parseLoadedHash } from '../rules/auth-config.ts';
import { sha256Hex } from '../rules/certificates.ts';
import type { RotationRefusal } from '../spec.ts';
import { joinHostPort, type SshConnection } from '../ssh/connection.ts';

export type ApiServerProbeTarget = {
  /** The address that the API server listens on, as seen from its node. */
  host: string;
  port: number;
  /** A name in the API server's certificate. */
  serverName: string;
  /** The CA that issued the API server's certificate. */
  ca: Buffer | string | undefined;
  authorization: string | undefined;
};

const PROBE_TIMEOUT_MS = 5000;
/**
 * The timeout for reading metrics. A large cluster has tens of megabytes of them, but they are sorted by name and the
 * one we need comes early.
 */
const METRICS_TIMEOUT_MS = 20_000;
const MAX_LINE_CHARS = 64 * 1024;

export type ApiServerState = {
  ready: boolean;
  /** The address that was checked and the error, if the server is not ready. */
  probeError?: string | undefined;
  /** The SHA-256 of the certificate that the server presented. */
  fingerprint?: string;
  /** A problem that prevents the check until someone fixes it. */
  obstacle?: RotationRefusal | undefined;
};

/**
 * Checks whether the node's own API server is ready. The request goes through the SSH connection, bypassing any load
 * balancer. The token is sent only to a server whose certificate was issued by the cluster's CA.
 */
export function inspectApiServer(ssh: SshConnection, probe: ApiServerProbeTarget): Promise<ApiServerState> {
  const address = joinHostPort(probe.host, probe.port);
  const read = async ({ statusCode }: IncomingMessage, fingerprint: string) => ({
    ready: statusCode === 200,
    probeError: statusCode === 200 ? undefined : `${address}: /readyz returned ${statusCode}`,
    fingerprint,
  });
  return queryApiServer(ssh, probe, { path: '/readyz', timeoutMs: PROBE_TIMEOUT_MS, read }).catch(
    (error: TlsError) => ({
      ready: false,
      probeError: `${address}: ${error.message}`,
      obstacle: findProbeObstacle(error, ssh, probe),
    }),
  );
}

type TlsError = Error & { code?: string; cert?: { subjectaltname?: string } };

function findProbeObstacle(
  { code = '', cert, message }: TlsError,
  ssh: SshConnection,
  { host, port, serverName }: ApiServerProbeTarget,
): RotationRefusal | undefined {
  if (ssh.refusesForwarding())
    return {
      reason: 'ForwardingRefused',
      message: `sshd refuses forwarding to ${joinHostPort(host, port)}, so the node's API server cannot be checked`,
    };
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return {
      reason: 'APIServerNameWrong',
      message: `its certificate is not for ${serverName} (apiServer.serverName), but for ${cert?.subjectaltname}`,
    };
  if (!/CERT|UNABLE_TO_VERIFY/u.test(code)) return undefined;
  return {
    reason: 'APIServerNotTrusted',
    message: `its API server's certificate was rejected: ${message}`,
  };
}

/**
 * Returns the SHA-256 of the authentication configuration that the node's own API server has loaded (Kubernetes ≥
 * 1.34). The request goes through the SSH connection.
 * @returns undefined if the server does not respond, denies access or reports no hash
 */
export function fetchLoadedAuthConfigHash(
  ssh: SshConnection,
  probe: ApiServerProbeTarget,
): Promise<string | undefined> {
  return queryApiServer(ssh, probe, {
    path: '/metrics',
    timeoutMs: METRICS_TIMEOUT_MS,
    read: findHash,
  }).catch(() => undefined);
}

async function findHash(response: IncomingMessage): Promise<string | undefined> {
  if (response.statusCode !== 200) return undefined;
  response.setEncoding('utf8');
  let rest = '';
  for await (const chunk of response as AsyncIterable<string>) {
    const lines = (rest + chunk).split('\n');
    rest = (lines.pop() ?? '').slice(0, MAX_LINE_CHARS);
    for (const line of lines) {
      const hash = parseLoadedHash(line);
      if (hash !== undefined) return hash;
    }
  }
  return undefined;
}

type ApiServerRequest<T> = {
  path: string;
  timeoutMs: number;
  read: (response: IncomingMessage, fingerprint: string) => Promise<T>;
};

/** @throws Error if the connection fails, or if the response times out or is cut off */
async function queryApiServer<T>(
  ssh: SshConnection,
  { host, port, ca, serverName, authorization }: ApiServerProbeTarget,
  { path, timeoutMs, read }: ApiServerRequest<T>,
): Promise<T> {
  let socket: TLSSocket | undefined;
  const { promise, reject } = Promise.withResolvers<never>();
  const timer = setTimeout(() => reject(new Error('the request timed out')), timeoutMs);
  const runRequest = async () => {
    const channel = await ssh.forward(host, port);
    socket = connectTls({
      socket: channel,
      ...expectServerName(serverName),
      ...(ca === undefined ? {} : { ca }),
    });
    let fingerprint = '';
    socket.once('secureConnect', () => {
      fingerprint = sha256Hex(socket?.getPeerCertificate().raw ?? '');
    });
    const response = await send(socket, { path, serverName, authorization });
    return await read(response, fingerprint);
  };
  try {
    return await Promise.race([runRequest(), promise]);
  } finally {
    clearTimeout(timer);
    socket?.destroy();
  }
}

function send(
  socket: TLSSocket,
  {
    path,
    serverName,
    authorization,
  }: { path: string; serverName: string; authorization: string | undefined },
): Promise<IncomingMessage> {
  const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
  const onClose = () => reject(new Error('the connection was closed'));
  socket.on('error', reject);
  socket.on('close', onClose);
  socket.on('secureConnect', () => {
    const headers = {
      host: serverName,
      connection: 'close',
      ...(authorization === undefined ? {} : { authorization }),
    };
    const clientRequest = request({ createConnection: () => socket, path, headers }, resolve);
    clientRequest.on('error', reject);
    clientRequest.end();
  });
  return promise;
}
