// One request and its response, without redirects or decompression.
import { type ClientRequest, type IncomingMessage, request } from 'node:http';
import { Readable } from 'node:stream';
import { getAgent } from './agents.ts';
import { HttpFailure } from './errors.ts';
import { findProxy, type ProxyEnv } from './proxy.ts';

/** How to reach servers. By default, requests use no proxy and trust Node.js's CAs. */
export type NetworkOptions = {
  /** CA certificates in PEM, which are trusted in addition to the default ones. */
  ca?: readonly string[] | undefined;
  proxyEnv?: ProxyEnv | undefined;
};

export type HttpOptions = NetworkOptions & {
  method?: string;
  headers?: Readonly<Record<string, string | undefined>>;
  body?: string | AsyncIterable<Uint8Array> | undefined;
  /** Also ends the reading of the response. */
  signal?: AbortSignal | undefined;
};

/** Covers the name lookup, the proxy's tunnel and the TLS handshake. */
const CONNECT_TIMEOUT_MS = 10_000;
const SILENCE_TIMEOUT_MS = 300_000;
/** A large import responds only when it is done. This matches the proxy that `colonnade deploy` installs. */
const UPLOAD_SILENCE_TIMEOUT_MS = 3_600_000;

const createTimeoutError = () => Object.assign(new Error('timed out'), { code: 'ETIMEDOUT' });

/**
 * Resolves once the response's headers have arrived. It never sends a request twice.
 * @throws HttpFailure
 */
export async function exchange(url: URL, options: HttpOptions): Promise<IncomingMessage> {
  const { method, headers, body, signal } = options;
  const proxy = findProxy(url, options.proxyEnv);
  const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
  let outgoing: ClientRequest;
  try {
    const agent = await getAgent(url, proxy, options.ca);
    signal?.throwIfAborted();
    // Node.js times a tunnel with this option, and reports that as the proxy's fault. Our own timer comes first.
    outgoing = request(url, { method, headers, agent, timeout: 2 * CONNECT_TIMEOUT_MS });
  } catch (error) {
    throw new HttpFailure(error);
  }
  let isConnected = false;
  let response: IncomingMessage | undefined;
  const upload = typeof body === 'object' ? Readable.from(body, { objectMode: false }) : undefined;

  const fail = (error: unknown) => {
    clearTimeout(connectTimer);
    reject(new HttpFailure(error, isConnected ? undefined : { proxy }));
    // A server may answer and hang up before it has read the whole upload. That answer must stay readable.
    if (response?.complete) return;
    response?.destroy(error as Error);
    outgoing.destroy();
  };
  const connectTimer = setTimeout(() => fail(createTimeoutError()), CONNECT_TIMEOUT_MS);
  const abort = () => fail(signal?.reason);
  signal?.addEventListener('abort', abort, { once: true });

  outgoing.once('socket', (socket) => {
    const onConnected = () => {
      isConnected = true;
      clearTimeout(connectTimer);
      socket.setTimeout(upload === undefined ? SILENCE_TIMEOUT_MS : UPLOAD_SILENCE_TIMEOUT_MS);
    };
    if (socket.connecting) socket.once('encrypted' in socket ? 'secureConnect' : 'connect', onConnected);
    else onConnected();
    const onSilence = () => {
      // The silence is our own while the reader is behind, as with `colonnade export | less`.
      if (response?.readableLength) socket.setTimeout(SILENCE_TIMEOUT_MS);
      else fail(createTimeoutError());
    };
    socket.on('timeout', onSilence);
    outgoing.once('close', () => socket.off('timeout', onSilence));
  });
  outgoing.once('response', (incoming) => {
    response = incoming;
    // The reader gets the error when it reads, which may be later.
    incoming.on('error', () => {});
    if (proxy !== undefined && incoming.statusCode === 407) {
      reject(new HttpFailure({ statusCode: 407 }, { proxy }));
      outgoing.destroy();
      return;
    }
    incoming.socket.setTimeout(SILENCE_TIMEOUT_MS);
    incoming.once('end', () => outgoing.writableEnded || outgoing.destroy());
    resolve(incoming);
  });
  outgoing.on('error', fail).once('close', () => {
    signal?.removeEventListener('abort', abort);
    upload?.destroy();
    // Node.js closes without an error after some responses, such as a 101.
    if (response === undefined) fail(new Error('the connection was closed'));
  });

  if (upload === undefined) outgoing.end(body);
  else upload.on('error', fail).pipe(outgoing);
  return await promise;
}
