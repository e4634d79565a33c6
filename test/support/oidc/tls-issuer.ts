import { generateKeyPairSync, type KeyObject, sign } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';

/** An OpenID Connect issuer with just what an API server needs: discovery and keys over TLS. */
export type OidcIssuer = AsyncDisposable & {
  url: string;
  clientId: string;
  /** Switches to this certificate, as an ingress does after reloading its Secret. */
  serve(material: { cert: string; key: string }): void;
  /** Returns a token signed with a new key, which forces a verifier to fetch the keys again. */
  freshToken(subject: string): string;
};

/** @param host the address to listen on, which the certificate must include */
export async function startOidcIssuer(
  host: string,
  material: { cert: string; key: string },
): Promise<OidcIssuer> {
  let current = generateKey(0);
  let number = 0;
  const clientId = 'colonnade-test';
  const server = createServer({ ...material }, (request, response) => {
    const sendJson = (body: object) => {
      response.setHeader('content-type', 'application/json');
      // Keep clients from relying on a cached response.
      response.setHeader('cache-control', 'no-store');
      response.end(JSON.stringify(body));
    };
    if (request.url === '/.well-known/openid-configuration')
      return sendJson({
        issuer: url,
        jwks_uri: `${url}/keys`,
        authorization_endpoint: `${url}/auth`,
        token_endpoint: `${url}/token`,
        response_types_supported: ['id_token'],
        subject_types_supported: ['public'],
        id_token_signing_alg_values_supported: ['RS256'],
      });
    if (request.url === '/keys') return sendJson({ keys: [current.jwk] });
    response.statusCode = 404;
    response.end();
  }).listen(0, host);
  await once(server, 'listening');
  const url = `https://${host}:${(server.address() as AddressInfo).port}`;
  return {
    url,
    clientId,
    serve(next) {
      server.setSecureContext(next);
      // Existing connections would keep using the old certificate.
      server.closeAllConnections();
    },
    freshToken(subject) {
      number += 1;
      current = generateKey(number);
      const seconds = Math.floor(Date.now() / 1000);
      const claims = { iss: url, aud: clientId, sub: subject, iat: seconds - 5, exp: seconds + 600 };
      return signToken(current, claims);
    },
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      server.close();
      await once(server, 'close');
    },
  };
}

type SigningKey = { kid: string; privateKey: KeyObject; jwk: object };

function generateKey(number: number): SigningKey {
  const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const kid = `key-${number}`;
  return { kid, privateKey, jwk: { ...publicKey.export({ format: 'jwk' }), kid, use: 'sig', alg: 'RS256' } };
}

function signToken({ kid, privateKey }: SigningKey, claims: object): string {
  const encodeSegment = (value: object) => Buffer.from(JSON.stringify(value)).toString('base64url');
  const text = `${encodeSegment({ alg: 'RS256', kid, typ: 'JWT' })}.${encodeSegment(claims)}`;
  return `${text}.${sign('sha256', Buffer.from(text), privateKey).toString('base64url')}`;
}
