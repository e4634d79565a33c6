// Tests `apply`, `doctor` and `health` on a host whose issuer has a private CA. Each test builds on the previous one.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { PROVIDER_CLAIMS, startOidcProvider } from '@colonnade/test-support/oidc/provider';
import { waitFor } from '@colonnade/test-support/wait-for';
import { LONG_WAIT, type Site, skipWithoutSite, startSite } from './site.ts';

const APPLY = 'colonnade deploy apply';

describe('the sign-in issuer', { skip: await skipWithoutSite(), timeout: 1_200_000 }, () => {
  const issuerResources = new AsyncDisposableStack();
  let site: Site;
  let url = '';

  /** @param trustingServices the services that are given the issuer's CA */
  function writeConfigWithIssuer(
    issuer: string,
    trustingServices = ['pillar-api', 'crypto-kms'],
  ): Promise<void> {
    const roles = [{ group: 'admins', role: 'admin' }];
    const settings = trustingServices.map((name) => [
      name,
      { NODE_EXTRA_CA_CERTS: `/etc/colonnade/${name}/issuer-ca.crt` },
    ]);
    return site.operator.writeConfig({
      hosts: [site.hosts.all[0].address],
      ssh: site.hosts.ssh,
      settings: Object.fromEntries(settings),
      sign_in: { people: { issuer, client_id: 'colonnade', ...PROVIDER_CLAIMS, roles } },
    });
  }
  const waitForOutput = (line: string, pattern: RegExp) =>
    waitFor(
      line,
      async () => {
        assert.match((await site.operator.attempt(line)).stdout, pattern);
        return true;
      },
      LONG_WAIT,
    );

  before(async () => {
    site = await startSite();
    const { operator, hosts } = site;
    await operator.run(`openssl req -x509 -newkey rsa:2048 -nodes -days 20 -subj /CN=issuer \\
  -addext subjectAltName=IP:${hosts.gateway} -keyout issuer.key -out issuer-ca.crt
for name in pillar-api crypto-kms; do mkdir -p files/$name; cp issuer-ca.crt files/$name; done`);
    const read = (name: string) => readFile(operator.resolvePath(name), 'utf8');
    const tls = { host: hosts.gateway, cert: await read('issuer-ca.crt'), key: await read('issuer.key') };
    url = await startOidcProvider(['http://127.0.0.1:8765/callback'], issuerResources, tls);
  });
  after(async () => {
    await issuerResources.disposeAsync();
    await site?.[Symbol.asyncDispose]();
  });

  test('the first apply stops until both services trust its CA', async () => {
    await writeConfigWithIssuer(url, ['pillar-api']);
    await site.operator.assertRefused(
      APPLY,
      /nothing was restarted: crypto-kms cannot use.*NODE_EXTRA_CA_CERTS/su,
    );
    await writeConfigWithIssuer(url);
    await site.operator.run(APPLY);
    await waitForOutput('colonnade doctor', /^ok +issuer \S+ +crypto-kms and pillar-api can read its keys/mu);
  });

  test('doctor names the file of a CA that expires soon', async () => {
    await site.operator.assertRefused(
      'colonnade doctor',
      /CN=issuer in files\/[\w-]+\/issuer-ca\.crt.*replace that file/u,
    );
  });

  test('apply refuses an extra slash, shows both addresses and restarts nothing', async () => {
    await writeConfigWithIssuer(`${url}/`);
    await site.operator.assertRefused(
      APPLY,
      new RegExp(`configured as "${url}/" but calls itself "${url}"`, 'u'),
    );
    await writeConfigWithIssuer(url);
    assert.equal(await site.operator.run(`${APPLY} --dry-run`), '');
  });

  test('once it stops, doctor and health name the cause, and apply still works', async () => {
    await issuerResources.disposeAsync();
    for (const command of ['doctor', 'health'])
      await waitForOutput(
        `colonnade ${command}`,
        /crypto-kms on \S+, pillar-api on \S+: cannot fetch.*ECONNREFUSED/u,
      );
    await site.operator.run(APPLY);
  });
});
