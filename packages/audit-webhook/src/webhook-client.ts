import http from 'node:http';
import https from 'node:https';
import { ColonnadeError } from '@colonnade/contracts';
import { expectServerName } from '@colonnade/service-kit/server-name';
import { buildErrorExcerpt, ERROR_BODY_BYTES } from './error-excerpt.ts';
import type { WebhookBody } from './formats.ts';
import type { WebhookTarget } from './kubeconfig.ts';

export type WebhookResponse = {
  status: number;
  retryAfterMs: number | undefined;
  /** The start of the body, without credentials, unless the status is a success. It may quote a record. */
  errorExcerpt?: string;
};

/** Posts bodies to one webhook over keep-alive connections. */
export type WebhookClient = Disposable & {
  /** @throws ColonnadeError `unavailable` if no complete response arrives */
  post(body: WebhookBody, timeoutMs: number, signal?: AbortSignal): Promise<WebhookResponse>;
};

const MAX_RETRY_AFTER_MS = 10 * 60 * 1000;

export function createWebhookClient(target: WebhookTarget): WebhookClient {
  const isHttps = target.url.protocol === 'https:';
  const { ca, servername, ...tls } = target.tls ?? {};
  const { proxyUrl } = target;
  const proxy = proxyUrl === undefined ? {} : { proxyEnv: { HTTP_PROXY: proxyUrl, HTTPS_PROXY: proxyUrl } };
  const options = { keepAlive: true, maxSockets: 2, ...proxy };
  const agent = isHttps
    ? new https.Agent({
        ...options,
        ...tls,
        ...expectServerName(servername),
        ...(ca === undefined ? {} : { ca: [...ca] }),
      })
    : new http.Agent(options);
  const request = isHttps ? https.request : http.request;
  return {
    async post(body, timeoutMs, signal) {
      const { promise, resolve, reject } = Promise.withResolvers<WebhookResponse>();
      const fail = (code: string) =>
        reject(new ColonnadeError('unavailable', `the request to ${target.url.host} failed: ${code}`));
      const headers: Record<string, string | number> = {
        'content-type': body.contentType,
        accept: 'application/json',
        'content-length': body.bytes.length,
        'user-agent': 'colonnade-audit-sink',
      };
      let authorization: string | undefined;
      try {
        authorization = target.authorization();
        if (authorization !== undefined) headers.authorization = authorization;
      } catch {
        fail('the token file cannot be read');
        return promise;
      }
      let outgoing: http.ClientRequest;
      try {
        outgoing = request(target.url, { method: 'POST', agent, headers });
      } catch (error) {
        // Node.js throws before creating the request if, for example, the token contains a newline.
        fail(getErrorCode(error as Error));
        return promise;
      }
      // As in the Kubernetes client, the timeout covers the whole exchange, so that a trickling response times out too.
      const timer = setTimeout(() => outgoing.destroy(new Error('timeout')), timeoutMs);
      const abortRequest = () => outgoing.destroy(new Error('aborted'));
      signal?.addEventListener('abort', abortRequest, { once: true });
      outgoing.on('response', (response) => {
        const status = response.statusCode ?? 0;
        let errorBody = Buffer.alloc(0);
        // Drain the response in order to detect a truncated one. An endless response times out.
        response.on('data', (chunk: Buffer) => {
          if (status >= 300 && errorBody.length < ERROR_BODY_BYTES)
            errorBody = Buffer.concat([errorBody, chunk.subarray(0, ERROR_BODY_BYTES)]);
        });
        response.on('end', () => {
          if (!response.complete) return fail('cut off');
          resolve({
            status,
            retryAfterMs: parseRetryAfter(response.headers['retry-after'], Date.now()),
            ...(errorBody.length > 0 && {
              errorExcerpt: buildErrorExcerpt(errorBody.toString(), target, authorization),
            }),
          });
        });
        response.on('error', (error) => fail(getErrorCode(error)));
        response.on('aborted', () => fail('cut off'));
      });
      outgoing.on('error', (error) => fail(getErrorCode(error)));
      outgoing.end(body.bytes);
      return promise.finally(() => {
        clearTimeout(timer);
        signal?.removeEventListener('abort', abortRequest);
      });
    },
    [Symbol.dispose]: () => agent.destroy(),
  };
}

/**
 * Returns an error code such as ECONNREFUSED or CERT_HAS_EXPIRED, or else the message. A TLS error may mention host
 * names, which are not secret.
 */
function getErrorCode(error: Error & { code?: string }): string {
  return error.code ?? error.message;
}

/** Converts a Retry-After header (seconds or an HTTP date) to milliseconds. */
export function parseRetryAfter(header: string | undefined, nowMs: number): number | undefined {
  if (header === undefined) return undefined;
  const ms = /^\d{1,9}$/u.test(header) ? Number(header) * 1000 : Date.parse(header) - nowMs;
  if (Number.isNaN(ms)) return undefined;
  return Math.min(Math.max(ms, 0), MAX_RETRY_AFTER_MS);
}
