import type { KeyObject } from 'node:crypto';
import { createPublicKey } from 'node:crypto';
import {
  type CallContext,
  ColonnadeError,
  JWKS_MAX_AGE_MS,
  type Jwks,
  type PublicJwk,
  STALE_JWKS_TRUST_MS,
  startCall,
} from '@colonnade/contracts';

/** A public key and the only algorithm that it may be used with. */
export type VerifyKey = { alg: PublicJwk['alg']; publicKey: KeyObject };

/**
 * An unchanged key keeps its object identity across fetches, so callers can compare keys instead of verifying every
 * signature again.
 */
export type KmsPublicKeyCache = {
  /**
   * Returns the `iss` of workload tokens.
   * @throws ColonnadeError `kms_unavailable` if the keys have never been fetched
   */
  getIssuer(): Promise<string>;
  /**
   * Returns the identity public key with this ID, or undefined if the KMS doesn't know it.
   * @throws ColonnadeError `kms_unavailable` if the keys have never been fetched, are too old, or cannot be refetched
   * to look for an unknown ID
   */
  find(kid: string | undefined): Promise<VerifyKey | undefined>;
  /**
   * Like `find`, but for master tokens. These keys have no age limit because they are never barred: their tokens are
   * revoked in the estate instead.
   */
  findMasterKey(kid: string | undefined): Promise<VerifyKey | undefined>;
  /**
   * Returns the identity keys in their published form.
   * @throws ColonnadeError `kms_unavailable`, like `find`
   */
  getPublishedKeys(): Promise<{ issuer: string; keys: readonly PublicJwk[] }>;
};

export type KmsPublicKeyCacheOptions = {
  fetchKeys: (call: CallContext) => Promise<Jwks>;
  /** The minimum time between fetches that are triggered by an unknown kid or follow a failure. */
  cooldownMs?: number;
  /**
   * At this age, keys are refetched before their next use; at half this age, they are refetched in the background. If
   * that fails, the old keys stay in use until they are `trustMs` old.
   */
  maxAgeMs?: number;
  trustMs?: number;
  fetchTimeoutMs?: number;
  /** A monotonic clock. */
  nowMs?: () => number;
};

type CachedKeys = {
  jwks: Jwks;
  identities: ReadonlyMap<string, VerifyKey>;
  masters: ReadonlyMap<string, VerifyKey>;
};

/** Fetches and caches the public halves of crypto-kms's signing keys on demand. */
export function createKmsPublicKeyCache(options: KmsPublicKeyCacheOptions): KmsPublicKeyCache {
  const { fetchKeys, cooldownMs = 5000, maxAgeMs = JWKS_MAX_AGE_MS, fetchTimeoutMs = 1000 } = options;
  const { trustMs = STALE_JWKS_TRUST_MS, nowMs = () => performance.now() } = options;
  let cached: CachedKeys | undefined;
  let readAtMs = Number.NEGATIVE_INFINITY;
  let triedAtMs = Number.NEGATIVE_INFINITY;
  let pendingRead: Promise<void> | undefined;

  const read = async (): Promise<void> => {
    const startedMs = nowMs();
    triedAtMs = startedMs;
    cached = importAll(await fetchKeys(startCall(fetchTimeoutMs)), cached);
    readAtMs = startedMs;
  };
  // Concurrent callers share one fetch.
  const readShared = (): Promise<void> => {
    pendingRead ??= read().finally(() => {
      pendingRead = undefined;
    });
    return pendingRead;
  };
  const refresh = async (isUnknown: boolean): Promise<void> => {
    const ageMs = nowMs() - readAtMs;
    const canFetch = pendingRead !== undefined || nowMs() - triedAtMs > cooldownMs;
    // If the last fetch failed, we can't tell whether the key exists.
    if (!canFetch && isUnknown && triedAtMs > readAtMs) throwUnavailable(undefined);
    if (!canFetch) return;
    if (isUnknown) await readShared().catch(throwUnavailable);
    else if (ageMs > maxAgeMs) await readShared().catch(() => {});
    // Refresh early in the background, so that under load no request has to wait.
    else if (ageMs > maxAgeMs / 2) readShared().catch(() => {});
  };
  const get = async (): Promise<CachedKeys> => {
    if (cached === undefined) await readShared().catch(throwUnavailable);
    return cached ?? throwUnavailable(undefined);
  };
  const findIn = async (use: 'identities' | 'masters', kid: string | undefined) => {
    if (kid === undefined) return undefined;
    const before = await get();
    await refresh(!before[use].has(kid));
    return cached?.[use].get(kid);
  };
  const checkAge = (): void => {
    if (nowMs() - readAtMs > trustMs) throwUnavailable(undefined);
  };

  return {
    getIssuer: async () => (await get()).jwks.issuer,
    async find(kid) {
      const key = await findIn('identities', kid);
      checkAge();
      return key;
    },
    findMasterKey: (kid) => findIn('masters', kid),
    async getPublishedKeys() {
      await get();
      await refresh(false);
      checkAge();
      const { jwks, identities } = await get();
      return { issuer: jwks.issuer, keys: jwks.keys.filter(({ kid }) => identities.has(kid)) };
    },
  };
}

/** Imports the keys, reusing the existing object for each key that hasn't changed. */
function importAll(jwks: Jwks, before: CachedKeys | undefined): CachedKeys {
  const reuseOrImportKey = (use: 'identities' | 'masters', jwk: PublicJwk): VerifyKey => {
    const key = importKey(jwk);
    const previous = before?.[use].get(jwk.kid);
    return previous?.alg === key.alg && previous.publicKey.equals(key.publicKey) ? previous : key;
  };
  const buildKeyMap = (use: 'identities' | 'masters') => {
    const matchingKeys = jwks.keys.filter(
      ({ kid }) => jwks.master_kids.includes(kid) === (use === 'masters'),
    );
    return new Map(matchingKeys.map((jwk) => [jwk.kid, reuseOrImportKey(use, jwk)]));
  };
  return { jwks, identities: buildKeyMap('identities'), masters: buildKeyMap('masters') };
}

function importKey(jwk: PublicJwk): VerifyKey {
  return { alg: jwk.alg, publicKey: createPublicKey({ format: 'jwk', key: { ...jwk } }) };
}

function throwUnavailable(cause: unknown): never {
  throw new ColonnadeError('kms_unavailable', 'the identity keys cannot be read', { cause });
}
