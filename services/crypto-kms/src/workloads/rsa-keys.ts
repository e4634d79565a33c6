import { createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto';
import { ColonnadeError } from '@colonnade/contracts';
import { readPrivateFile } from '@colonnade/service-kit';
import { calculateJwkThumbprint } from 'jose';
import type { SigningKey } from './signing-keys.ts';

const SETTING = 'KMS_IDENTITY_RSA_KEY_FILES';
const MIN_BITS = 2048;

/** Reads a key for audiences that accept only RS256. @throws ColonnadeError `misconfigured` */
export async function loadRsaKey(file: string): Promise<SigningKey> {
  const privateKey = parseKey(readPrivateFile(file, SETTING));
  const bits = privateKey?.asymmetricKeyDetails?.modulusLength ?? 0;
  if (privateKey?.asymmetricKeyType !== 'rsa' || bits < MIN_BITS) {
    throw new ColonnadeError(
      'misconfigured',
      `${SETTING}: ${file} is not an unencrypted RSA key of at least ${MIN_BITS} bits; make one with "openssl genrsa 3072"`,
    );
  }
  const publicKey = createPublicKey(privateKey);
  const { n = '', e = '' } = publicKey.export({ format: 'jwk' });
  const kid = await calculateJwkThumbprint({ kty: 'RSA', n, e });
  const jwk = { kty: 'RSA', n, e, kid, use: 'sig', alg: 'RS256' } as const;
  return { alg: 'RS256', kid, privateKey, publicKey, jwk };
}

function parseKey(pem: Buffer): KeyObject | undefined {
  try {
    return createPrivateKey(pem);
  } catch {
    return undefined;
  } finally {
    pem.fill(0);
  }
}
