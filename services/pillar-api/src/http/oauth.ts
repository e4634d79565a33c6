// Lets `POST /identity/token` speak OAuth's client-credentials grant (RFC 6749, 4.4). A request is translated before it
// is authenticated and its response after it is audited, so limits and records are the same as for a bearer key.
import { unescape as percentDecode } from 'node:querystring';
import { ColonnadeError, HOST_KEY_PATTERN, type ProblemDocument } from '@colonnade/contracts';
import type { FastifyReply, FastifyRequest } from 'fastify';

export const TOKEN_PATH = '/identity/token';
const FORM_MEDIA_TYPE = /^application\/x-www-form-urlencoded\s*(?:;|$)/iu;
/** Enough for a key that holds a platform's token. The form is read before the caller is known. */
const MAX_FORM_BYTES = 16 * 1024;

/** The client and the error of each OAuth request, once they are known. */
const exchanges = new WeakMap<FastifyRequest, { clientId?: string; error?: string }>();

export function isOAuthRequest({ method, routeOptions, headers }: FastifyRequest): boolean {
  return (
    method === 'POST' &&
    routeOptions.url === TOKEN_PATH &&
    FORM_MEDIA_TYPE.test(headers['content-type'] ?? '') &&
    !/^Bearer /iu.test(headers.authorization ?? '') &&
    headers['x-colonnade-token'] === undefined
  );
}

/** Returns the service that an OAuth client claims to be, or undefined for any other request. */
export function getOAuthClientId(request: FastifyRequest): string | undefined {
  return exchanges.get(request)?.clientId;
}

/**
 * Consumes the request's form, and returns the client's secret.
 * @throws ColonnadeError `bad_request`, `too_large`, `unauthorized`
 */
export async function readOAuthKey(request: FastifyRequest): Promise<string> {
  exchanges.set(request, {});
  const form = await readForm(request);
  const refuse = (error: string, message: string) => {
    exchanges.set(request, { error });
    return new ColonnadeError('bad_request', message);
  };
  if (!form.get('grant_type')) throw refuse('invalid_request', 'send grant_type=client_credentials');
  if (form.get('grant_type') !== 'client_credentials')
    throw refuse('unsupported_grant_type', 'grant_type must be client_credentials');
  if (form.get('scope'))
    throw refuse('invalid_scope', "a token always has all of its service's rights: leave out scope");
  // Otherwise, the client would hand the other system a token that opens the service's secrets.
  if (form.get('audience') || form.get('resource'))
    throw refuse(
      'invalid_target',
      'this token is only for Colonnade: use POST /identity/renew for another audience',
    );
  const [clientId, key] = getCredentials(form, request.headers.authorization);
  if (!clientId || !HOST_KEY_PATTERN.test(key)) throw createClientError();
  exchanges.set(request, { clientId });
  return key;
}

export function createClientError(): ColonnadeError {
  return new ColonnadeError(
    'unauthorized',
    "the client ID must be a service's name, and the client secret one of that service's keys",
  );
}

function getCredentials(form: URLSearchParams, authorization: string | undefined): [string, string] {
  const formId = form.get('client_id') ?? '';
  const formKey = form.get('client_secret') ?? '';
  if (authorization === undefined) return [formId, formKey];
  const decoded = Buffer.from(/^Basic +(\S+)$/iu.exec(authorization)?.[1] ?? '', 'base64').toString();
  const [, id = '', key = ''] = /^([^:]*):(.*)$/u.exec(decoded) ?? [];
  if (formKey !== '' || (formId !== '' && formId !== percentDecode(id)))
    throw new ColonnadeError('bad_request', 'send the credentials in Authorization or in the body, not both');
  return [percentDecode(id), percentDecode(key)];
}

async function readForm({ raw }: FastifyRequest): Promise<URLSearchParams> {
  let text = '';
  try {
    for await (const chunk of raw.iterator({ destroyOnReturn: false })) {
      text += chunk.toString('latin1');
      if (text.length > MAX_FORM_BYTES) break;
    }
  } catch (cause) {
    throw new ColonnadeError('bad_request', 'the body is incomplete', { cause });
  }
  if (text.length > MAX_FORM_BYTES) {
    raw.resume();
    throw new ColonnadeError('too_large', `the form is larger than ${MAX_FORM_BYTES} bytes`);
  }
  // The request now has no body, so nothing can parse or audit the key in it.
  for (const name of ['content-type', 'content-length', 'transfer-encoding']) delete raw.headers[name];
  const form = new URLSearchParams(text);
  if (new Set(form.keys()).size < form.size)
    throw new ColonnadeError('bad_request', 'a parameter appears more than once');
  return form;
}

/** Call this after the audit record is complete, because that masks the response by the operation's own schema. */
export function toOAuthResponse(request: FastifyRequest, reply: FastifyReply, payload: unknown): unknown {
  const exchange = exchanges.get(request);
  if (exchange === undefined) return payload;
  reply.header('content-type', 'application/json; charset=utf-8').header('pragma', 'no-cache');
  if (reply.statusCode < 300) {
    // `expires_at` is left out, because OAuth libraries take that field for a number of their own.
    const { token, expires_at: expiresAt } = JSON.parse(String(payload));
    const lifetimeS = Math.max(1, Math.floor((Date.parse(expiresAt) - Date.now()) / 1000));
    return JSON.stringify({ access_token: token, token_type: 'Bearer', expires_in: lifetimeS });
  }
  if (reply.statusCode === 401) reply.header('www-authenticate', 'Basic realm="colonnade"');
  const { detail }: ProblemDocument = JSON.parse(String(payload));
  return JSON.stringify({
    error: exchange.error ?? getOAuthError(reply.statusCode),
    // OAuth allows only these characters.
    error_description: detail.replaceAll(/[^ !#-[\]-~]/gu, "'"),
  });
}

function getOAuthError(status: number): string {
  if (status === 401) return 'invalid_client';
  if (status === 429 || status > 500) return 'temporarily_unavailable';
  return status === 500 ? 'server_error' : 'invalid_request';
}
