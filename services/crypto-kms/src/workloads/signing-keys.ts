import { createECDH, createPrivateKey, createPublicKey, hkdfSync, type KeyObject } from 'node:crypto';
import {
  ColonnadeError,
  type PublicJwk,
  WORKLOAD_LIFETIME_S,
  WORKLOAD_SKEW_S,
  type WorkloadAlgorithm,
} from '@colonnade/contracts';
import type { Keyring, KeyVersion } from '@colonnade/keyring';
import { coalesceCalls } from '@colonnade/service-kit';
import { createEd25519Key } from '@colonnade/service-kit/ed25519';
import { calculateJwkThumbprint } from 'jose';

type VersionKey = SigningKey & { version: number };

/** The keys that sign workload tokens. Each version has one key per algorithm. */
export type SigningKeyProvider = {
  /** @throws ColonnadeError `key_not_configured`, or `unprocessable` for RS256 without a key */
  getSigner(alg: WorkloadAlgorithm): Promise<VersionKey>;
  /**
   * Returns the public key with this ID, for as long as a token signed with it could be valid.
   * @throws ColonnadeError `unavailable` if the keyring can't be refreshed
   */
  find(kid: string | undefined): Promise<Pick<VersionKey, 'alg' | 'publicKey' | 'version'> | undefined>;
  /**
   * Returns the keys that verifiers need: the active and pending versions, and older ones whose tokens may still be
   * valid.
   * @throws like `find`
   */
  jwks(): Promise<PublicJwk[]>;
  /** Tokens from older versions are refused. */
  minVersion(): number;
};

/** How long a version stays published after it signs its last token. */
const PUBLISHED_AFTER_MS = (WORKLOAD_LIFETIME_S + 60 * WORKLOAD_SKEW_S) * 1000;
/** The maximum delay before this replica notices that another one has raised the minimum version. */
const REFRESH_INTERVAL_MS = 1000;

/**
 * @param keyring undefined if there is no root key, in which case identities are unavailable and signing fails
 * @param rsaKeys keys for other audiences, which are published but never used for verification here
 */
export function createSigningKeyProvider(
  keyring: Keyring | undefined,
  nowMs: () => number = Date.now,
  rsaKeys: readonly SigningKey[] = [],
): SigningKeyProvider {
  const derived = new Map<string, Promise<readonly [VersionKey, VersionKey]>>();
  const getDerivedKeys = (kid: string, version: number, key: KeyObject) => {
    const versionKeys = derived.get(kid) ?? deriveVersionKeys(version, key);
    derived.set(kid, versionKeys);
    return versionKeys;
  };
  const refresh = keyring === undefined ? undefined : throttleRefresh(keyring, REFRESH_INTERVAL_MS);
  const listPublished = async (): Promise<VersionKey[]> => {
    if (keyring === undefined) return [];
    await refresh?.();
    const versions = keyring
      .versions()
      .filter((version, index, allVersions) => isPublished(version, allVersions.slice(index + 1), nowMs()));
    const keys = versions.map(async ({ kid, version }) => {
      const key = keyring.find(kid)?.key;
      return key === undefined ? [] : getDerivedKeys(kid, version, key);
    });
    return (await Promise.all(keys)).flat();
  };
  return {
    async getSigner(alg) {
      if (keyring === undefined)
        throw new ColonnadeError(
          'key_not_configured',
          'workload identities need a keyring: start crypto-kms with KMS_ROOT_KEY_FILE',
        );
      const { kid, key } = keyring.active();
      const version = keyring.versions().find((candidate) => candidate.kid === kid)?.version as number;
      if (alg === 'RS256') return { ...requireRsaKey(rsaKeys), version };
      const [ed25519, p256] = await getDerivedKeys(kid, version, key);
      return alg === 'EdDSA' ? ed25519 : p256;
    },
    find: async (kid) => (await listPublished()).find((key) => key.kid === kid),
    jwks: async () => [...(await listPublished()), ...rsaKeys].map(({ jwk }) => jwk),
    minVersion: () => keyring?.minVersion() ?? 1,
  };
}

function requireRsaKey([key]: readonly SigningKey[]): SigningKey {
  if (key !== undefined) return key;
  const reason = 'algorithm: RS256 needs KMS_IDENTITY_RSA_KEY_FILES; ask an admin, or use ES256';
  throw new ColonnadeError('unprocessable', reason);
}

async function deriveVersionKeys(
  version: number,
  key: KeyObject,
): Promise<readonly [VersionKey, VersionKey]> {
  const [ed25519, p256] = await Promise.all([deriveEd25519(key), deriveP256(key)]);
  return [
    { ...ed25519, version },
    { ...p256, version },
  ];
}

/** Returns a function that refreshes the keyring at most once per `everyMs`. Concurrent callers share one refresh. */
function throttleRefresh(keyring: Keyring, everyMs: number): () => Promise<void> {
  let readAtMs = Number.NEGATIVE_INFINITY;
  const read = coalesceCalls(async () => {
    const startedMs = performance.now();
    await keyring.refresh();
    readAtMs = startedMs;
  });
  return async () => {
    if (performance.now() - readAtMs >= everyMs) await read();
  };
}

/** Whether a version must still be published. A version stops signing as soon as any `later` version becomes active. */
function isPublished(version: KeyVersion, later: readonly KeyVersion[], nowMs: number): boolean {
  if (version.state === 'destroyed') return false;
  return nowMs < Math.min(...later.map((next) => next.active_from_ms)) + PUBLISHED_AFTER_MS;
}

/** A key that signs identities, with its public JWK. `kid` is its RFC 7638 thumbprint. */
export type SigningKey = {
  alg: WorkloadAlgorithm;
  kid: string;
  privateKey: KeyObject;
  publicKey: KeyObject;
  jwk: PublicJwk;
};

/** The order of the P-256 group (SP 800-186). */
const P256_ORDER = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n;
/** 64 bits longer than the order, which keeps the bias from the reduction below 2^-64 (FIPS 186-5, A.2.1). */
const P256_WIDE_BYTES = 40;
const SALT = 'colonnade/identity/v1';

/**
 * Derives the Ed25519 key from a version of the keyring's identity key. Each algorithm uses its own HKDF `info` (RFC
 * 5869), so neither key reveals anything about the other or about the seed.
 */
export async function deriveEd25519(seed: KeyObject): Promise<SigningKey> {
  const bytes = expand(seed, 'Ed25519', 32);
  try {
    const privateKey = createEd25519Key(bytes);
    const publicKey = createPublicKey(privateKey);
    const { x = '' } = publicKey.export({ format: 'jwk' });
    const kid = await calculateJwkThumbprint({ kty: 'OKP', crv: 'Ed25519', x });
    const jwk = { kty: 'OKP', crv: 'Ed25519', x, kid, use: 'sig', alg: 'EdDSA' } as const;
    return { alg: 'EdDSA', kid, privateKey, publicKey, jwk };
  } finally {
    bytes.fill(0);
  }
}

/**
 * Derives the P-256 key from the same seed, using wide reduction to get a scalar from 1 to n-1 (FIPS 186-5, A.2.1:
 * extra random bits).
 */
export async function deriveP256(seed: KeyObject): Promise<SigningKey> {
  const wide = expand(seed, 'P-256', P256_WIDE_BYTES);
  const scalar = toP256PrivateScalar(wide);
  const ecdh = createECDH('prime256v1');
  try {
    ecdh.setPrivateKey(scalar);
    const point = ecdh.getPublicKey();
    const x = point.subarray(1, 33).toString('base64url');
    const y = point.subarray(33).toString('base64url');
    const d = scalar.toString('base64url');
    const privateKey = createPrivateKey({ format: 'jwk', key: { kty: 'EC', crv: 'P-256', x, y, d } });
    const kid = await calculateJwkThumbprint({ kty: 'EC', crv: 'P-256', x, y });
    const jwk = { kty: 'EC', crv: 'P-256', x, y, kid, use: 'sig', alg: 'ES256' } as const;
    return { alg: 'ES256', kid, privateKey, publicKey: createPublicKey(privateKey), jwk };
  } finally {
    wide.fill(0);
    scalar.fill(0);
  }
}

/** Computes (wide mod (n-1)) + 1 as 32 big-endian bytes. */
export function toP256PrivateScalar(wide: Uint8Array): Buffer {
  const number = (BigInt(`0x${Buffer.from(wide).toString('hex')}`) % (P256_ORDER - 1n)) + 1n;
  return Buffer.from(number.toString(16).padStart(64, '0'), 'hex');
}

function expand(seed: KeyObject, info: string, bytes: number): Buffer {
  return Buffer.from(hkdfSync('sha256', seed, SALT, `sign ${info}`, bytes));
}
