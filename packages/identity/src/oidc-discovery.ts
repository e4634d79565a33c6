import { ColonnadeError, isSafeUrl } from '@colonnade/contracts';
import { createRemoteJWKSet, customFetch, type JWTVerifyGetKey } from 'jose';
import { z } from 'zod';

/** Size and time limits for a request to an issuer. */
const MAX_BYTES = 256 * 1024;
const TIMEOUT_MS = 3000;
/** The delay before retrying an issuer that did not respond. */
const RETRY_MS = 5000;
/**
 * The minimum time between fetches for an unknown key, so that made-up key IDs can't flood the issuer with requests.
 */
const REFETCH_MS = 10_000;
/** How long a key can still be accepted after the issuer removes it. */
const KEYS_KEPT_MS = 10 * 60_000;
/** How long the discovered JWKS URL is cached. */
const DISCOVERY_KEPT_MS = 60 * 60_000;

const zDiscovery = z.object({ issuer: z.string(), jwks_uri: z.string() });

/** Provides an issuer's keys, fetching them on first use. */
export type IssuerKeys = {
  /** @throws ColonnadeError `unavailable` while the issuer cannot be reached or gives an invalid answer */
  get(): Promise<JWTVerifyGetKey>;
};

/**
 * Finds an issuer's JWKS through OpenID Connect Discovery 1.0. Discovery is lazy: if the issuer is down, it is retried
 * when its next token arrives, at most once every five seconds.
 */
export function createIssuerKeys(issuer: string, nowMs: () => number = () => performance.now()): IssuerKeys {
  let found: { keys: JWTVerifyGetKey; uri: string; untilMs: number } | undefined;
  let asking: Promise<JWTVerifyGetKey> | undefined;
  let failed: { error: ColonnadeError; untilMs: number } | undefined;

  const discover = async () => {
    try {
      const uri = await readJwksUri(issuer);
      // If the URL hasn't changed, keep the cached keys and the cooldown.
      const keys = found?.uri === uri ? found.keys : remoteKeys(uri);
      found = { keys, uri, untilMs: nowMs() + DISCOVERY_KEPT_MS };
      return keys;
    } catch (cause) {
      const error = unavailable(cause);
      failed = { error, untilMs: nowMs() + RETRY_MS };
      // Keep using the previous result, which is old but not wrong.
      if (found !== undefined) return found.keys;
      throw error;
    } finally {
      asking = undefined;
    }
  };
  return {
    async get() {
      const now = nowMs();
      if (found !== undefined && now < found.untilMs) return found.keys;
      if (failed !== undefined && now < failed.untilMs) {
        if (found !== undefined) return found.keys;
        throw failed.error;
      }
      asking ??= discover();
      return asking;
    },
  };
}

export function unavailable(cause: unknown): ColonnadeError {
  return new ColonnadeError('unavailable', "cannot fetch the signing keys from the token's issuer", {
    cause,
  });
}

async function readJwksUri(issuer: string): Promise<string> {
  const url = `${issuer.replace(/\/$/u, '')}/.well-known/openid-configuration`;
  const response = await fetchBounded(url, { headers: { accept: 'application/json' } });
  if (response.status !== 200) throw new Error(`discovery returned status ${response.status}`);
  const document = zDiscovery.parse(await response.json());
  if (document.issuer !== issuer) throw new Error('the discovery document names a different issuer');
  if (!isSafeUrl(document.jwks_uri)) throw new Error('jwks_uri is neither https nor on localhost');
  return document.jwks_uri;
}

function remoteKeys(uri: string): JWTVerifyGetKey {
  return createRemoteJWKSet(new URL(uri), {
    timeoutDuration: TIMEOUT_MS,
    cooldownDuration: REFETCH_MS,
    cacheMaxAge: KEYS_KEPT_MS,
    [customFetch]: fetchBounded,
  });
}

/** Fetches a URL with a timeout and a size limit, and without following redirects. */
async function fetchBounded(url: string, init: RequestInit = {}): Promise<Response> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const response = await fetch(url, { ...init, signal, redirect: 'error' });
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
