import { createHash, timingSafeEqual } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { unescape as decodePercent } from 'node:querystring';
import type { TLSSocket } from 'node:tls';
import type { Bus } from '@colonnade/bus';
import { ColonnadeError, type ErrorCode, toColonnadeError } from '@colonnade/contracts';
import { checkCaFile } from '@colonnade/service-kit/watch-files';
import type { Telemetry } from '../telemetry.ts';
import { parseEventList } from './parse-list.ts';
import { createListSlimmer, type SlimmedEventList } from './slim-list.ts';
import { storeItems } from './store.ts';

type IngestCredentials = {
  /** The token's SHA-256, so that the comparison takes the same time for every guess. */
  tokenHash: Buffer | undefined;
  /** Whether certificates from the client CA are accepted. An empty `clientNames` accepts any common name. */
  clientCertificates: boolean;
  clientNames: readonly string[];
};

export function hashToken(token: string): Buffer {
  return createHash('sha256').update(token).digest();
}

/** Whether the request has a token or certificate that allows it to submit events. */
function isAllowed(request: IncomingMessage, credentials: IngestCredentials): boolean {
  return hasToken(request, credentials) || hasCertificate(request.socket as TLSSocket, credentials);
}

function hasToken({ headers }: IncomingMessage, { tokenHash }: IngestCredentials): boolean {
  const [, token] = /^Bearer +(\S+)$/iu.exec(headers.authorization ?? '') ?? [];
  return tokenHash !== undefined && token !== undefined && timingSafeEqual(hashToken(token), tokenHash);
}

function hasCertificate(socket: TLSSocket, { clientCertificates, clientNames }: IngestCredentials): boolean {
  if (!clientCertificates || !socket.authorized) return false;
  if (clientNames.length === 0) return true;
  const name: unknown = socket.getPeerCertificate().subject?.CN;
  return typeof name === 'string' && clientNames.includes(name);
}

type IngestOptions = {
  host: string;
  port: number;
  certFile: string;
  keyFile: string;
  clientCaFile: string | undefined;
  credentials: IngestCredentials;
  maxBodyBytes: number;
};

export type IngestServer = AsyncDisposable & {
  url: string;
  /** Rereads the certificate, key and CA, and keeps the previous ones if they are unusable. */
  reload(): void;
};

/** The maximum number of bodies in memory at once. Additional senders are told to retry. */
const MAX_CONCURRENT_REQUESTS = 4;

const STATUS_BY_CODE: Partial<Record<ErrorCode, number>> = {
  bad_request: 400,
  unauthorized: 401,
  method_not_allowed: 405,
  too_large: 413,
  unsupported_media_type: 415,
  overloaded: 429,
  bus_unavailable: 503,
};

/**
 * Receives audit.k8s.io/v1 EventLists from a kube-apiserver's webhook, and responds with 200 once the stream has every
 * event.
 * @throws ColonnadeError `misconfigured` if a file cannot be read
 */
export async function startIngestServer(
  options: IngestOptions,
  deps: { bus: Bus; telemetry: Telemetry },
): Promise<IngestServer> {
  let activeRequests = 0;
  const server = createServer(
    { ...readTls(options), requestTimeout: 60_000, headersTimeout: 10_000, maxHeaderSize: 16_384 },
    (request, response) => {
      void handle(request, response);
    },
  );
  const handle = async (request: IncomingMessage, response: ServerResponse) => {
    activeRequests += 1;
    try {
      validateRequest(request, options.credentials, activeRequests);
      const items = parseEventList(await readBody(request, options.maxBodyBytes), parseClusterName(request));
      sendJson(response, 200, await storeItems(deps.bus, items, deps.telemetry));
      deps.telemetry.ingestResponded(200);
    } catch (cause) {
      if (request.errored !== null) return deps.telemetry.ingestAborted(parseClusterName(request));
      const error = toColonnadeError(cause);
      const status = STATUS_BY_CODE[error.code] ?? 500;
      deps.telemetry.ingestResponded(status);
      deps.telemetry.ingestFailed(error, status);
      // Close the connection, or the unread part of the body would tie it up.
      if (!request.complete) response.setHeader('connection', 'close');
      if (status === 429 || status === 503) response.setHeader('retry-after', '1');
      if (status === 405) response.setHeader('allow', 'POST');
      sendJson(response, status, { code: error.code, message: error.message });
    } finally {
      activeRequests -= 1;
    }
  };
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(options.port, options.host, resolve);
  });
  const { port, address, family } = server.address() as AddressInfo;
  return {
    url: `https://${family === 'IPv6' ? `[${address}]` : address}:${port}`,
    reload() {
      try {
        if (options.clientCaFile !== undefined) checkCaFile(options.clientCaFile);
        server.setSecureContext(readTls(options));
      } catch (error) {
        deps.telemetry.ingestTlsRefused(error);
      }
    },
    async [Symbol.asyncDispose]() {
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      server.closeIdleConnections();
      await closed;
    },
  };
}

/**
 * Extracts NAME from `/clusters/NAME`. Every path is accepted, because an API server drops events that are rejected.
 */
function parseClusterName({ url = '' }: IncomingMessage): string {
  const [, name = 'default'] = /\/clusters\/([^/?]+)/u.exec(url) ?? [];
  return decodePercent(name);
}

function readTls({ certFile, keyFile, clientCaFile }: IngestOptions) {
  try {
    return {
      cert: readFileSync(certFile),
      key: readFileSync(keyFile),
      minVersion: 'TLSv1.2' as const,
      ...(clientCaFile === undefined ? {} : { ca: readFileSync(clientCaFile), requestCert: true }),
      // A client without a certificate may have a token, so leave the decision to `isAllowed`.
      rejectUnauthorized: false,
    };
  } catch (cause) {
    throw new ColonnadeError('misconfigured', "cannot read one of the ingest endpoint's TLS files", {
      cause,
    });
  }
}

function validateRequest(
  request: IncomingMessage,
  credentials: IngestCredentials,
  activeRequests: number,
): void {
  if (!isAllowed(request, credentials)) {
    throw new ColonnadeError(
      'unauthorized',
      'the request has neither a known client certificate nor a known token',
    );
  }
  if (request.method !== 'POST') throw new ColonnadeError('method_not_allowed', 'POST an EventList');
  const type = request.headers['content-type'] ?? '';
  if (!/^application\/json\b/iu.test(type) || request.headers['content-encoding'] !== undefined) {
    throw new ColonnadeError('unsupported_media_type', 'send application/json without an encoding');
  }
  if (activeRequests > MAX_CONCURRENT_REQUESTS)
    throw new ColonnadeError('overloaded', 'too many event lists at once: try again later');
}

/** @throws ColonnadeError `too_large` if the list exceeds `maxBytes` even without bodies */
async function readBody(request: IncomingMessage, maxBytes: number): Promise<SlimmedEventList> {
  const chunks: Buffer[] = [];
  let size = 0;
  let slimmer: ReturnType<typeof createListSlimmer> | undefined;
  // Keep the request intact on an error, so that the error response can still be sent.
  for await (const chunk of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
    size += chunk.length;
    chunks.push(chunk);
    if (size <= maxBytes) continue;
    // Drop the events' bodies to make the list fit, because the API server would discard a rejected list.
    slimmer ??= createListSlimmer(maxBytes);
    for (const pendingChunk of chunks.splice(0)) slimmer.write(pendingChunk);
  }
  return slimmer?.end() ?? { text: Buffer.concat(chunks), slimmed: new Set() };
}

function sendJson(response: ServerResponse, status: number, body: object): void {
  if (response.headersSent) return;
  response.writeHead(status, { 'content-type': 'application/json' });
  response.end(JSON.stringify(body));
}
