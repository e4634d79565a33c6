import { createServer, type Server } from 'node:http';
import { text } from 'node:stream/consumers';
import { type CryptoKey, exportJWK, generateKeyPair, type JWK, type JWTPayload, SignJWT } from 'jose';
import { findFreePort } from '../free-port.ts';

/** An OpenID Connect issuer on its own port, with discovery, changeable keys and arbitrary tokens. */
export type OidcIssuer = AsyncDisposable & {
  url: string;
  /** The number of requests for each path. */
  requestCounts: Map<string, number>;
  /** Adds a key and signs with it from now on. Earlier keys stay in the set. */
  addKey(alg?: string): Promise<string>;
  /** Takes a key out of the published set; it can still sign. */
  withdrawKey(kid: string): void;
  /** Overrides the responses for discovery and the key set. Undefined restores the correct ones. */
  responseOverride: { status?: number; body?: string } | undefined;
  /** The response of the UserInfo endpoint. */
  userInfo: object;
  sign(claims?: JWTPayload, options?: { kid?: string; header?: object; issuer?: string }): Promise<string>;
  stop(): Promise<void>;
  start(): Promise<void>;
};

type Key = { kid: string; alg: string; privateKey: CryptoKey; jwk: JWK; published: boolean };

export async function startOidcIssuer(audience: string): Promise<OidcIssuer> {
  const keys = new Map<string, Key>();
  const requestCounts = new Map<string, number>();
  let server: Server | undefined;
  const port = await findFreePort();
  let newestKid = '';
  const issuer: OidcIssuer = {
    url: '',
    requestCounts,
    responseOverride: undefined,
    userInfo: {},
    async addKey(alg = 'RS256') {
      const { privateKey, publicKey } = await generateKeyPair(alg, { extractable: true });
      newestKid = `key-${keys.size + 1}`;
      const jwk = { ...(await exportJWK(publicKey)), kid: newestKid, alg, use: 'sig' };
      keys.set(newestKid, { kid: newestKid, alg, privateKey, jwk, published: true });
      return newestKid;
    },
    withdrawKey(kid) {
      const key = keys.get(kid);
      if (key !== undefined) key.published = false;
      newestKid = [...keys.values()].findLast(({ published }) => published)?.kid ?? kid;
    },
    async sign(claims = {}, options = {}) {
      const key = keys.get(options.kid ?? newestKid) as Key;
      const nowS = Math.floor(Date.now() / 1000);
      const payload = {
        iss: options.issuer ?? issuer.url,
        aud: audience,
        iat: nowS,
        exp: nowS + 300,
        ...claims,
      };
      return new SignJWT(payload)
        .setProtectedHeader({ alg: key.alg, kid: key.kid, ...options.header })
        .sign(key.privateKey);
    },
    async start() {
      server = createServer(async (request, response) => {
        const path = request.url ?? '';
        requestCounts.set(path, (requestCounts.get(path) ?? 0) + 1);
        const jwks = { keys: [...keys.values()].filter((key) => key.published).map(({ jwk }) => jwk) };
        const discovery = {
          issuer: issuer.url,
          jwks_uri: `${issuer.url}/jwks`,
          authorization_endpoint: `${issuer.url}/auth`,
          token_endpoint: `${issuer.url}/token`,
          userinfo_endpoint: `${issuer.url}/userinfo`,
        };
        // The authorization code is the ID token itself, so each test controls what the issuer returns.
        const id_token = new URLSearchParams(await text(request)).get('code');
        const tokens = { id_token, access_token: 'unused', token_type: 'Bearer' };
        const pages = { '/jwks': jwks, '/token': tokens, '/userinfo': issuer.userInfo };
        const defaultBody = JSON.stringify(pages[path as keyof typeof pages] ?? discovery);
        response.writeHead(issuer.responseOverride?.status ?? 200, { 'content-type': 'application/json' });
        response.end(issuer.responseOverride?.body ?? defaultBody);
      });
      const { promise, resolve } = Promise.withResolvers<void>();
      server.listen(port, '127.0.0.1', resolve);
      await promise;
      issuer.url = `http://127.0.0.1:${port}`;
    },
    async stop() {
      const { promise, resolve } = Promise.withResolvers<void>();
      if (server === undefined) return;
      server.close(() => resolve());
      server.closeAllConnections();
      await promise;
      server = undefined;
    },
    [Symbol.asyncDispose]: () => issuer.stop(),
  };
  await issuer.start();
  await issuer.addKey();
  return issuer;
}
