import { type IncomingMessage, request } from 'node:http';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { readLoadedHash } from '../rules/auth-config.ts';
import { hashOf } from '../rules/certificates.ts';
import type { Refusal } from '../spec.ts';
import type { Ssh } from '../ssh/connection.ts';

export type ReadyProbe = {
  port: number;
  /** A name of the API server's certificate. */
  serverName: string;
  /** The authority of the API server's certificate. */
  ca: Buffer | string | undefined;
  authorization: string | undefined;
};

const PROBE_MS = 5000;
/** Metrics of a large cluster are tens of megabytes; they come in the order of their names, ours among the first. */
const METRICS_MS = 20_000;
const MAX_LINE = 64 * 1024;

export type ApiServerState = {
  ready: boolean;
  /** SHA-256 of the certificate that it showed. */
  fingerprint?: string;
  /** Why it cannot be asked until somebody acts. */
  obstacle?: Refusal | undefined;
};

/**
 * Asks the node's own API server whether it is ready: through the SSH connection, past every load balancer. The token
 * is sent only to a server with a certificate of the cluster's CA.
 */
export function inspectApiServer(ssh: Ssh, probe: ReadyProbe): Promise<ApiServerState> {
  const read = async ({ statusCode }: IncomingMessage, fingerprint: string) => ({
    ready: statusCode === 200,
    fingerprint,
  });
  return ask(ssh, probe, { path: '/readyz', timeoutMs: PROBE_MS, read }).catch((error: TlsError) => ({
    ready: false,
    obstacle: obstacleOf(error, ssh, probe),
  }));
}

type TlsError = Error & { code?: string; cert?: { subjectaltname?: string } };

function obstacleOf(
  { code = '', cert, message }: TlsError,
  ssh: Ssh,
  { serverName }: ReadyProbe,
): Refusal | undefined {
  if (ssh.refusesForwarding())
    return {
      reason: 'ForwardingRefused',
      message: 'sshd refuses forwarding, so its API server cannot be asked',
    };
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return {
      reason: 'APIServerNameWrong',
      message: `its certificate is not for ${serverName} (apiServer.serverName), but for ${cert?.subjectaltname}`,
    };
  if (!/CERT|UNABLE_TO_VERIFY/u.test(code)) return undefined;
  return {
    reason: 'APIServerNotTrusted',
    message: `the certificate of its API server is refused: ${message}`,
  };
}

/**
 * SHA-256 of the authentication configuration the node's own API server runs with (Kubernetes ≥ 1.34), asked in the same
 * way.
 * @returns undefined: it does not answer, does not let us, or tells of none
 */
export function loadedConfig(ssh: Ssh, probe: ReadyProbe): Promise<string | undefined> {
  return ask(ssh, probe, { path: '/metrics', timeoutMs: METRICS_MS, read: findHash }).catch(() => undefined);
}

async function findHash(response: IncomingMessage): Promise<string | undefined> {
  if (response.statusCode !== 200) return undefined;
  response.setEncoding('utf8');
  let rest = '';
  for await (const part of response as AsyncIterable<string>) {
    const lines = (rest + part).split('\n');
    rest = (lines.pop() ?? '').slice(0, MAX_LINE);
    for (const line of lines) {
      const found = readLoadedHash(line);
      if (found !== undefined) return found;
    }
  }
  return undefined;
}

type Question<T> = {
  path: string;
  timeoutMs: number;
  read: (response: IncomingMessage, fingerprint: string) => Promise<T>;
};

/** @throws Error: no connection, no answer in time, or an answer that broke off */
async function ask<T>(
  ssh: Ssh,
  { port, ca, serverName, authorization }: ReadyProbe,
  { path, timeoutMs, read }: Question<T>,
): Promise<T> {
  let socket: TLSSocket | undefined;
  const { promise, reject } = Promise.withResolvers<never>();
  const timer = setTimeout(() => reject(new Error('no answer in time')), timeoutMs);
  const answer = async () => {
    const channel = await ssh.forward(port);
    socket = connectTls({ socket: channel, servername: serverName, ...(ca === undefined ? {} : { ca }) });
    let fingerprint = '';
    socket.once('secureConnect', () => {
      fingerprint = hashOf(socket?.getPeerCertificate().raw ?? '');
    });
    const response = await send(socket, { path, serverName, authorization });
    return await read(response, fingerprint);
  };
  try {
    return await Promise.race([answer(), promise]);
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
  const closed = () => reject(new Error('the connection was closed'));
  socket.on('error', reject);
  socket.on('close', closed);
  socket.on('secureConnect', () => {
    const headers = {
      host: serverName,
      connection: 'close',
      ...(authorization === undefined ? {} : { authorization }),
    };
    const asked = request({ createConnection: () => socket, path, headers }, resolve);
    asked.on('error', reject);
    asked.end();
  });
  return promise;
}
