// Bounded requests to an OpenID Connect issuer, with errors that tell the operator what went wrong.

import { clipText } from '@colonnade/contracts';
import { DISPATCHER } from '@colonnade/contracts/dispatchers';
import type { z } from 'zod';

export const ISSUER_TIMEOUT_MS = 3000;
const MAX_BYTES = 256 * 1024;
const MAX_QUOTED_CHARS = 500;

/** The codes for a certificate whose CA is unknown. */
const UNTRUSTED_CA_CODES = [
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
];

/** Makes an issuer's text safe for a message: one line of printable ASCII, which is all that OAuth allows. */
export function sanitizeIssuerText(text: string): string {
  return clipText(
    text
      .replaceAll(/\s+/gu, ' ')
      .replaceAll(/[^ -~]/gu, '?')
      .trim(),
    MAX_QUOTED_CHARS,
  );
}

/**
 * Fetches a JSON document.
 * @param description the expected document, such as `a key set`
 * @throws Error that names the URL and the cause. For a status other than 200, its `cause` is the response
 */
export async function fetchJson<T>(
  url: string,
  schema: z.ZodType<T>,
  description: string,
  headers: Record<string, string> = {},
): Promise<T> {
  const displayUrl = sanitizeIssuerText(url);
  const init = { headers: { accept: 'application/json', ...headers } };
  const response = await fetchBounded(url, init).catch((cause: unknown) => {
    throw new Error(`cannot fetch ${displayUrl} (${describeFailure(cause)})`, { cause });
  });
  if (response.status !== 200)
    throw new Error(`${displayUrl} returned status ${response.status}`, { cause: response });
  try {
    return schema.parse(await response.json());
  } catch (cause) {
    throw new Error(`${displayUrl} did not return ${description}`, { cause });
  }
}

/** Prefers an error's code to its message, which can hold an internal address that anonymous callers should not see. */
function describeFailure(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error.name === 'TimeoutError') return `no response within ${ISSUER_TIMEOUT_MS / 1000} seconds`;
  if (error.cause !== undefined) return describeFailure(error.cause);
  const { code } = error as NodeJS.ErrnoException;
  if (typeof code !== 'string') return error.message;
  return UNTRUSTED_CA_CODES.includes(code) ? `${code}: add the issuer's CA to NODE_EXTRA_CA_CERTS` : code;
}

/** Fetches a URL with a timeout and a size limit, and without following redirects. */
export async function fetchBounded(
  url: string,
  init: RequestInit = {},
  timeoutMs = ISSUER_TIMEOUT_MS,
): Promise<Response> {
  const signal = AbortSignal.timeout(timeoutMs);
  const response = await fetch(url, { ...init, signal, redirect: 'error', dispatcher: DISPATCHER });
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of response.body ?? []) {
    bytes += chunk.length;
    if (bytes > MAX_BYTES) throw new Error(`the response is larger than ${MAX_BYTES} bytes`);
    chunks.push(chunk);
  }
  const { status, headers } = response;
  const hasBody = status !== 204 && status !== 304;
  return new Response(hasBody ? Buffer.concat(chunks) : null, { status, headers });
}
