import { ColonnadeError, isHttpsOrLoopbackUrl } from '@colonnade/contracts';
import { createRemoteJWKSet, customFetch, type JWTVerifyGetKey } from 'jose';
import { z } from 'zod';
import { fetchBounded, fetchJson, ISSUER_TIMEOUT_MS, sanitizeIssuerText } from './issuer-fetch.ts';

/** The delay before retrying an issuer that did not respond. */
const RETRY_MS = 5000;
/**
 * The minimum time between fetches for an unknown key, so that made-up key IDs can't flood the issuer with requests.
 */
const REFETCH_MS = 10_000;
/** How long a key can still be accepted after the issuer removes it. */
const KEYS_TTL_MS = 10 * 60_000;
/** How long the discovered JWKS URL is cached. */
const DISCOVERY_TTL_MS = 60 * 60_000;

const zDiscovery = z.looseObject({ issuer: z.string(), jwks_uri: z.string() });
type Discovery = z.infer<typeof zDiscovery>;

/** Provides an issuer's keys, fetching them on first use. */
export type IssuerKeyProvider = {
  /** @throws ColonnadeError `unavailable` while the issuer cannot be reached or gives an invalid answer */
  get(): Promise<JWTVerifyGetKey>;
};

export type DiscoveredIssuer = IssuerKeyProvider & {
  /** The UserInfo endpoint, if the issuer has one that is safe to send a token to. It is known after `get`. */
  getUserInfoUrl(): string | undefined;
};

/**
 * Finds an issuer's JWKS through OpenID Connect Discovery 1.0. Discovery is lazy: if the issuer is down, it is retried
 * when its next token arrives, at most once every five seconds.
 */
export function createIssuerKeyProvider(
  issuer: string,
  nowMs: () => number = () => performance.now(),
): DiscoveredIssuer {
  let cached: { keys: JWTVerifyGetKey; document: Discovery; untilMs: number } | undefined;
  let pendingDiscovery: Promise<JWTVerifyGetKey> | undefined;
  let lastFailure: { error: ColonnadeError; untilMs: number } | undefined;

  const discover = async () => {
    try {
      const document = await fetchOidcDiscovery(issuer);
      // If the URL hasn't changed, keep the cached keys and the cooldown.
      const keys =
        cached?.document.jwks_uri === document.jwks_uri ? cached.keys : createRemoteKeys(document.jwks_uri);
      cached = { keys, document, untilMs: nowMs() + DISCOVERY_TTL_MS };
      return keys;
    } catch (cause) {
      const error = issuerUnavailableError(cause);
      lastFailure = { error, untilMs: nowMs() + RETRY_MS };
      // Keep using the previous result, which is old but not wrong.
      if (cached !== undefined) return cached.keys;
      throw error;
    } finally {
      pendingDiscovery = undefined;
    }
  };
  return {
    async get() {
      const now = nowMs();
      if (cached !== undefined && now < cached.untilMs) return cached.keys;
      if (lastFailure !== undefined && now < lastFailure.untilMs) {
        if (cached !== undefined) return cached.keys;
        throw lastFailure.error;
      }
      pendingDiscovery ??= discover();
      return pendingDiscovery;
    },
    getUserInfoUrl() {
      const url = cached?.document.userinfo_endpoint;
      return typeof url === 'string' && isHttpsOrLoopbackUrl(url) ? url : undefined;
    },
  };
}

export function getErrorMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

export function issuerUnavailableError(cause: unknown): ColonnadeError {
  const message = `cannot fetch the signing keys from the token's issuer: ${getErrorMessage(cause)}`;
  return new ColonnadeError('unavailable', message, { cause });
}

/**
 * Reads an issuer's OpenID configuration.
 * @throws Error that says what is wrong with it
 */
export async function fetchOidcDiscovery(issuer: string): Promise<Discovery> {
  const url = `${issuer.replace(/\/$/u, '')}/.well-known/openid-configuration`;
  const document = await fetchJson(url, zDiscovery, 'an OpenID configuration');
  if (document.issuer !== issuer)
    throw new Error(
      `the issuer is configured as "${issuer}" but calls itself "${sanitizeIssuerText(document.issuer)}", and the two must match exactly`,
    );
  if (!isHttpsOrLoopbackUrl(document.jwks_uri))
    throw new Error("the issuer's jwks_uri is neither https nor on localhost");
  return document;
}

function createRemoteKeys(uri: string): JWTVerifyGetKey {
  return createRemoteJWKSet(new URL(uri), {
    timeoutDuration: ISSUER_TIMEOUT_MS,
    cooldownDuration: REFETCH_MS,
    cacheMaxAge: KEYS_TTL_MS,
    [customFetch]: fetchBounded,
  });
}
