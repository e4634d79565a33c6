// Tries the manual's settings for each provider on claims shaped as that provider's documentation describes them.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { zSignInSettings } from '@colonnade/contracts';
import { createSignInVerifier } from '@colonnade/identity';
import { startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import { createRelyingParty } from '../src/auth/relying-party.ts';

const GROUP = 'example.com';
/** Each provider's claims in the ID token and at UserInfo, and the name that the person should get. */
const PROVIDERS = {
  Keycloak: [{ preferred_username: 'ann', groups: [GROUP] }, {}, 'ann'],
  Authentik: [{ preferred_username: 'ann', email_verified: false, groups: [GROUP] }, {}, 'ann'],
  'Entra ID': [{ oid: 'object-id', preferred_username: 'editable', roles: [GROUP] }, {}, 'object-id'],
  Okta: [{}, { groups: [GROUP] }, '42'],
  GitLab: [{ preferred_username: 'editable', groups_direct: ['other'] }, { groups: [GROUP] }, '42'],
  'Google Workspace': [{ email: 'ann@example.com', email_verified: true, hd: GROUP }, {}, 'ann@example.com'],
} as const;

test("the manual's claims give a name and a role at each provider", async () => {
  const page = await readFile(new URL('../../../docs/security/sign-in.md', import.meta.url), 'utf8');
  await using issuer = await startOidcIssuer('colonnade');
  for (const [provider, [claims, userInfo, name]] of Object.entries(PROVIDERS)) {
    const row = page.split('\n').find((line) => line.startsWith(`| ${provider} |`)) ?? assert.fail(provider);
    const [name_claim, groups_claim] = row.replaceAll(/[` ]/gu, '').split('|').slice(4);
    const roles = [{ group: GROUP, role: 'editor' }];
    const people = { issuer: issuer.url, client_id: 'colonnade', name_claim, groups_claim, roles };
    const check = createSignInVerifier(zSignInSettings.parse({ url: 'https://pillars.example', people }));
    issuer.userInfo = { sub: '42', ...userInfo };
    const token = await issuer.sign({ sub: '42', ...claims });
    const signedIn = await check({ token, accessToken: 'access' }, null, Date.now());
    assert.deepEqual([signedIn.sub, signedIn.roles], [name, ['editor']], provider);
  }
});

test('does not send a browser to an issuer that failed its health check and is still down', async () => {
  await using issuer = await startOidcIssuer('colonnade');
  const url = 'https://pillars.example';
  const { people } = zSignInSettings.parse({
    url,
    people: { issuer: issuer.url, client_id: 'colonnade', roles: [{ group: GROUP, role: 'editor' }] },
  });
  let isFailing = false;
  const party = createRelyingParty(
    people ?? assert.fail(),
    [url],
    undefined,
    () => {},
    () => isFailing,
  );
  const start = () => party.buildAuthorizationUrl(`${url}/console/`, 'state', 'challenge');
  await start();
  issuer.responseOverride = { status: 503 };
  isFailing = true;
  issuer.requestCounts.clear();
  const refusal = { code: 'unavailable', message: /returned status 503/u };
  await Promise.all([assert.rejects(start(), refusal), assert.rejects(start(), refusal)]);
  assert.deepEqual([...issuer.requestCounts.values()], [1]);
  issuer.responseOverride = undefined;
  assert.match(await start(), /\/auth\?/u);
});
