import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { mock, test } from 'node:test';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import { createPlatformTokenVerifier } from './platform.ts';

const DISCOVERY_PATH = '/.well-known/openid-configuration';
const KEYS_PATH = '/keys';

// An issuer gets 1.5 seconds, so on a busy machine it could be unavailable for the wrong reason.
mock.method(AbortSignal, 'timeout', () => new AbortController().signal);

/** Verifies a valid token with an issuer whose response at one path has this status and padding. */
async function verifyWithIssuer(path: string, { status = 200, paddingBytes = 0 }): Promise<void> {
  const { publicKey, privateKey } = await generateKeyPair('ES256');
  const keys = [await exportJWK(publicKey)];
  await using server = createServer(({ url }, response) => {
    const body = JSON.stringify(url === KEYS_PATH ? { keys } : { issuer, jwks_uri: issuer + KEYS_PATH });
    response.setHeader('connection', 'close');
    if (url === path) response.writeHead(status).end(body + ' '.repeat(paddingBytes));
    else response.end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const issuer: string = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const token = await new SignJWT({ iss: issuer, sub: 'web', aud: 'colonnade' })
    .setProtectedHeader({ alg: 'ES256' })
    .setExpirationTime('10m')
    .sign(privateKey);
  await createPlatformTokenVerifier()({ issuer, subject: 'web', audience: 'colonnade' }, token);
}

for (const path of [DISCOVERY_PATH, KEYS_PATH]) {
  test(`an error status from ${path} makes the issuer unavailable`, async () => {
    await assert.rejects(verifyWithIssuer(path, { status: 500 }), { code: 'unavailable' });
  });

  test(`the response from ${path} has a size limit`, async () => {
    await verifyWithIssuer(path, { paddingBytes: 200_000 });
    await assert.rejects(verifyWithIssuer(path, { paddingBytes: 300_000 }), { code: 'unavailable' });
  });
}
