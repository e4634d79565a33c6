import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import Provider from 'oidc-provider';

/** The settings under `people` that fit `startOidcProvider`. */
export const PROVIDER_CLAIMS = { scopes: ['openid', 'profile', 'groups'], name_claim: 'preferred_username' };

/**
 * Starts npm's oidc-provider, where anyone can sign in as a member of `admins`. By default it returns names and groups
 * only from its UserInfo endpoint.
 * @param tls the address to listen on and its certificate. The default is plain HTTP on the loopback address
 * @returns the issuer's URL
 */
export async function startOidcProvider(
  redirectUris: string[],
  resources: AsyncDisposableStack,
  tls?: { host: string; cert: string; key: string },
): Promise<string> {
  const { host, ...material } = tls ?? { host: '127.0.0.1' };
  const server = (tls ? https.createServer(material) : http.createServer()).listen(0, host);
  resources.defer(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const issuer = `${tls ? 'https' : 'http'}://${host}:${(server.address() as AddressInfo).port}`;
  const client = {
    client_id: 'colonnade',
    client_secret: 'client-secret',
    redirect_uris: redirectUris,
    grant_types: ['authorization_code', 'urn:ietf:params:oauth:grant-type:device_code'],
  };
  const provider = new Provider(issuer, {
    clients: [client],
    features: { deviceFlow: { enabled: true } },
    claims: { openid: ['sub'], profile: ['preferred_username'], groups: ['groups'] },
    findAccount: (_, sub) => ({
      accountId: sub,
      claims: () => ({ sub, preferred_username: sub, groups: ['admins'] }),
    }),
  });
  server.on('request', provider.callback());
  return issuer;
}
