// The HTTP client of our command-line programs. It avoids `fetch`, `Headers` and `Response`, because they load undici,
// which takes longer than the rest of a command.
import type { IncomingMessage } from 'node:http';
import { pipeline, type Readable, type Transform } from 'node:stream';
import { CutOffResponse, HttpFailure } from './errors.ts';
import { exchange, type HttpOptions } from './exchange.ts';

export type HttpHeaders = { get(name: string): string | null; has(name: string): boolean };

/** The body can be read once. Reading throws CutOffResponse unless all of it arrives. */
export type HttpResponse = {
  status: number;
  ok: boolean;
  headers: HttpHeaders;
  body: AsyncIterable<Uint8Array>;
  bytes(): Promise<Uint8Array>;
  text(): Promise<string>;
  json(): Promise<unknown>;
};

const DEFAULT_HEADERS = { accept: '*/*', 'accept-encoding': 'gzip, deflate, br, zstd', 'user-agent': 'node' };
const REDIRECT_STATUSES = [301, 302, 303, 307, 308];
const MAX_REDIRECTS = 20;

/**
 * Sends a request over HTTP/1.1, follows redirects, and decompresses the response. Read the body to free the connection.
 * @throws HttpFailure
 */
export async function sendHttpRequest(url: URL | string, options: HttpOptions = {}): Promise<HttpResponse> {
  let next = { url: new URL(url), options: { ...options, headers: buildHeaders(options) } as HttpOptions };
  for (let redirects = 0; ; redirects++) {
    const incoming = await exchange(next.url, next.options).catch((error: HttpFailure) => {
      // The first server did receive the request.
      if (redirects > 0) error.isUnsent = false;
      throw error;
    });
    const { statusCode: status = 0, headers } = incoming;
    if (!REDIRECT_STATUSES.includes(status) || headers.location === undefined) return toResponse(incoming);
    incoming.destroy();
    if (redirects === MAX_REDIRECTS) throw new HttpFailure('too many redirects');
    next = followRedirect(next.url, next.options, status, headers.location);
  }
}

function buildHeaders({ headers = {}, body }: HttpOptions): Record<string, string> {
  const entries = Object.entries(headers).flatMap(([name, value]) =>
    value === undefined ? [] : [[name.toLowerCase(), value.trim()]],
  );
  return {
    ...DEFAULT_HEADERS,
    ...Object.fromEntries(entries),
    // Node.js doesn't delimit the body of a DELETE by itself.
    ...(typeof body === 'string' && { 'content-length': String(Buffer.byteLength(body)) }),
    ...(typeof body === 'object' && { 'transfer-encoding': 'chunked' }),
  };
}

/** Applies the Fetch standard's rules. In particular, credentials never reach another origin. */
function followRedirect(from: URL, options: HttpOptions, status: number, location: string) {
  const url = URL.parse(location, from.href);
  if (url === null || !/^https?:$/u.test(url.protocol) || url.username !== '' || url.password !== '')
    throw new HttpFailure('redirected to an invalid address');
  if (status !== 303 && typeof options.body === 'object')
    throw new HttpFailure('a streamed request cannot be redirected');
  const becomesGet = status === 303 ? options.method !== 'HEAD' : status < 303 && options.method === 'POST';
  const isDropped = (name: string) =>
    (becomesGet && /^(?:content-|transfer-encoding$)/u.test(name)) ||
    (url.origin !== from.origin && ['authorization', 'cookie', 'host'].includes(name));
  const headers = Object.fromEntries(
    Object.entries(options.headers ?? {}).filter(([name]) => !isDropped(name)),
  );
  return { url, options: { ...options, headers, ...(becomesGet && { method: 'GET', body: undefined }) } };
}

function toResponse(incoming: IncomingMessage): HttpResponse {
  const status = incoming.statusCode ?? 0;
  const get = (name: string) => incoming.headersDistinct[name.toLowerCase()]?.join(', ') ?? null;
  const body = readBody(incoming);
  const bytes = async () => new Uint8Array(Buffer.concat(await Array.fromAsync(body)));
  const text = async () => new TextDecoder().decode(await bytes());
  return {
    status,
    ok: status >= 200 && status < 300,
    headers: { get, has: (name) => get(name) !== null },
    body,
    bytes,
    text,
    json: async () => JSON.parse(await text()),
  };
}

async function* readBody(incoming: IncomingMessage): AsyncGenerator<Uint8Array> {
  try {
    yield* await decompress(incoming);
  } catch (error) {
    throw new CutOffResponse(error);
  }
}

/** pillar-api doesn't compress, but a proxy in front of it may. */
async function decompress(incoming: IncomingMessage): Promise<Readable> {
  const encoding = incoming.headers['content-encoding']?.toLowerCase();
  if (encoding === undefined || incoming.statusCode === 204 || incoming.statusCode === 304) return incoming;
  const { default: zlib } = await import('node:zlib');
  const createDecoder = new Map([
    ['gzip', zlib.createUnzip],
    ['x-gzip', zlib.createUnzip],
    ['deflate', zlib.createUnzip],
    ['br', zlib.createBrotliDecompress],
    ['zstd', zlib.createZstdDecompress],
  ] as [string, () => Transform][]).get(encoding);
  return createDecoder === undefined ? incoming : pipeline(incoming, createDecoder(), () => {});
}
