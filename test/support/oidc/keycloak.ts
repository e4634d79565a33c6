import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { findOnPath, runCommand, startChild } from '@colonnade/embedded/servers';
import { findFreePort } from '../free-port.ts';
import { waitFor } from '../wait-for.ts';

const VERSION = '26.4.7';

/** The settings under `people` from the manual's recipe. */
export const KEYCLOAK_CLAIMS = { scopes: ['openid', 'profile'], name_claim: 'preferred_username' };

/** The reason to skip tests that need Keycloak, or false if they can run. */
export const skipWithoutKeycloak = findOnPath('mvn', process.env).length === 0 && 'there is no mvn on PATH';

/**
 * Starts Keycloak in a folder, with a client that requires PKCE.
 * @param userGroups each user's groups. Everyone's password is `any`
 */
export async function startKeycloak(
  dir: string,
  redirectUris: string[],
  resources: AsyncDisposableStack,
  userGroups: Readonly<Record<string, readonly string[]>> = { ann: ['admins'] },
): Promise<string> {
  const artifact = `-Dartifact=org.keycloak:keycloak-quarkus-dist:${VERSION}:tar.gz`;
  await runCommand('mvn', ['-q', 'dependency:copy', artifact, `-DoutputDirectory=${dir}`], { cwd: dir });
  await runCommand('tar', ['-xzf', `keycloak-quarkus-dist-${VERSION}.tar.gz`], { cwd: dir });
  const home = path.join(dir, `keycloak-${VERSION}`);
  const groups = {
    name: 'groups',
    protocol: 'openid-connect',
    protocolMapper: 'oidc-group-membership-mapper',
    config: { 'claim.name': 'groups', 'full.path': 'false', 'id.token.claim': 'true' },
  };
  const attributes = {
    'oauth2.device.authorization.grant.enabled': 'true',
    'pkce.code.challenge.method': 'S256',
  };
  const client = {
    clientId: 'colonnade',
    secret: 'client-secret',
    redirectUris,
    attributes,
    protocolMappers: [groups],
  };
  const users = Object.entries(userGroups).map(([username, memberships]) => ({
    username,
    email: `${username}@example.com`,
    firstName: username,
    lastName: 'Example',
    enabled: true,
    groups: memberships,
    credentials: [{ type: 'password', value: 'any' }],
  }));
  const realm = {
    realm: 'test',
    enabled: true,
    groups: [...new Set(Object.values(userGroups).flat())].map((name) => ({ name })),
    clients: [client],
    users,
  };
  await mkdir(path.join(home, 'data', 'import'), { recursive: true });
  await writeFile(path.join(home, 'data', 'import', 'test-realm.json'), JSON.stringify(realm));
  const port = await findFreePort();
  resources.use(
    await startChild({
      command: path.join(home, 'bin', 'kc.sh'),
      args: ['start-dev', '--import-realm', '--http-host=127.0.0.1', `--http-port=${port}`],
      env: { ...process.env, JAVA_OPTS_APPEND: '-XX:TieredStopAtLevel=1' },
      logFile: path.join(dir, 'keycloak.log'),
    }),
  );
  const issuer = `http://127.0.0.1:${port}/realms/test`;
  await waitFor('Keycloak', async () => (await fetch(issuer)).ok, { limitMs: 240_000, everyMs: 500 });
  return issuer;
}
