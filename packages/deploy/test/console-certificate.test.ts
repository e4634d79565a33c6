import assert from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import tls from 'node:tls';
import { zSignInSettings } from '@colonnade/contracts';
import { findFreePort, startChild } from '@colonnade/embedded/servers';
import { skipWithoutPrograms, skipWithoutProxy } from '@colonnade/test-support/programs';
import { runShellIn } from '@colonnade/test-support/protectors';
import { createPublicCa } from '@colonnade/test-support/public-certificate';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { checkCertificateExpiry, parseCertificateListing } from '../src/certificate-files.ts';
import { compareSecrets, listInstalledCredentials } from '../src/compare-secrets.ts';
import { buildProxyFiles } from '../src/config/proxy.ts';
import { buildSignInSettings } from '../src/config/sign-in.ts';
import { checkConsoleCertificate, readConsoleCertificate } from '../src/console-certificate.ts';
import { type Installation, openInstallation } from '../src/installation.ts';
import { getConfigDir } from '../src/parts.ts';
import { requireRenewableSecrets } from '../src/renew.ts';
import { listUnmonitoredCertificates } from '../src/unmonitored-certificates.ts';

const HOST = 'a.corp.example';
const NAME = 'pillars.corp.example';

describe("the console's certificate", { skip: skipWithoutPrograms('openssl') }, () => {
  let temp: Awaited<ReturnType<typeof tempDir>>;
  let ca: ReturnType<typeof createPublicCa>;
  let good: ReturnType<typeof ca.issue>;
  let printed: string[];

  function openSite(files: { chain: string; key: string }, config: object = {}): Installation {
    const file = path.join(temp.path, 'colonnade.yaml');
    writeFileSync(file, JSON.stringify({ hosts: [HOST], console_url: `https://${NAME}:8443`, ...config }));
    writeFileSync(path.join(temp.path, 'secrets/console.crt'), files.chain);
    writeFileSync(path.join(temp.path, 'secrets/console.key'), files.key);
    printed = [];
    const caller = { version: '1', signal: new AbortController().signal, createSecrets: true };
    return openInstallation(file, { ...caller, print: (text) => printed.push(text) });
  }
  const install = (site: Installation) => [
    { part: 'proxy' as const, host: HOST, started: '', files: buildProxyFiles(site, HOST) },
  ];

  before(async () => {
    temp = await tempDir('console-certificate');
    mkdirSync(path.join(temp.path, 'secrets'));
    ca = createPublicCa(path.join(temp.path, 'ca'));
    good = ca.issue('*.corp.example');
  });
  after(() => temp[Symbol.asyncDispose]());

  test('is served for its name only, even from untidy files', { skip: skipWithoutProxy() }, async () => {
    const toWindows = (text: string) => `\uFEFF${text.replaceAll('\n', '\r\n')}`;
    const files = { chain: toWindows(ca.intermediate + good.leaf), key: toWindows(good.key) };
    const ports = { api: await findFreePort(), api_peers: await findFreePort() };
    // The private certificate keeps a name that was once in `url`.
    install(openSite(files, { console_url: undefined, url: `https://${NAME}` }));
    const site = openSite(files, { ports });
    for (const [name, text] of Object.entries(buildProxyFiles(site, HOST)))
      writeFileSync(
        path.join(temp.path, name),
        text.replaceAll(getConfigDir('proxy'), temp.path).replaceAll('bind :', 'bind 127.0.0.1:'),
      );
    await using _proxy = await startChild({
      command: 'haproxy',
      args: ['-db', '-f', path.join(temp.path, 'haproxy.cfg')],
      logFile: path.join(temp.path, 'log'),
    });
    const verify = async (servername: string, trusted: string) => {
      const checkServerIdentity = servername ? tls.checkServerIdentity : () => undefined;
      const socket = tls.connect(ports.api, '127.0.0.1', { servername, ca: trusted, checkServerIdentity });
      return await once(socket, 'secureConnect').finally(() => socket.destroy());
    };
    await waitFor('the public certificate', () => verify(NAME, ca.root));
    // The wildcard covers the host's name too, and a client that uses an address sends no name.
    for (const name of [HOST, '']) await verify(name, site.secrets.get('ca.crt'));
    assert.equal(readFileSync(site.secrets.path('console.crt'), 'utf8'), files.chain);
  });

  test('is refused with the cause if it is bad', () => {
    const encrypt = (type: 'pkcs8' | 'sec1') =>
      String(createPrivateKey(good.key).export({ type, format: 'pem', cipher: 'aes256', passphrase: 'x' }));
    ca.addIntermediate('outdated', { fromDays: -9, toDays: -2 });
    for (const [files, message] of [
      [{ ...good, key: ca.issue(NAME).key }, /console\.crt has no certificate for the key/u],
      [ca.issue('other.example'), /not valid for pillars\.corp\.example.*DNS:other\.example/u],
      [ca.issue(NAME, { fromDays: -9, toDays: -2 }), /console\.crt expired at/u],
      [ca.issue(NAME, { fromDays: 2 }), /not valid until/u],
      [ca.issue(NAME, { issuer: 'outdated' }), /issuer's certificate that expired/u],
      [ca.issue(NAME, { key: 'rsa:1024' }), /key too small/u],
      [{ ...good, key: encrypt('pkcs8') }, /console\.key has a passphrase.*openssl pkey/u],
      [{ ...good, key: encrypt('sec1') }, /console\.key has a passphrase/u],
      [{ ...good, key: good.leaf }, /console\.key has no private key/u],
      [{ ...good, chain: good.key }, /no certificate in PEM format/u],
      [{ ...good, chain: good.chain.replace(/\n.*\n/u, '\n') }, /damaged certificate/u],
      [{ ...good, chain: good.leaf + ca.intermediate.slice(0, 200) }, /damaged certificate/u],
      [{ ...good, chain: good.leaf + ca.root }, /do not form a chain/u],
      [{ ...good, chain: good.chain + ca.issue('other.example').leaf }, /do not form a chain/u],
    ] as const)
      assert.throws(() => checkConsoleCertificate(openSite(files), []), { code: 'misconfigured', message });
    const site = openSite(good);
    site.secrets.remove('console.key');
    assert.throws(() => checkConsoleCertificate(site, []), /console\.key is missing.*"console_url"/u);
  });

  test('gets a warning if it is incomplete, unused, or has expired on the hosts or in a restore', () => {
    checkConsoleCertificate(openSite(good), []);
    assert.equal(printed.join(), '');
    checkConsoleCertificate(openSite({ ...good, chain: good.key + good.leaf + good.chain + ca.root }), []);
    assert.equal(printed.join(), '');
    checkConsoleCertificate(openSite({ ...good, chain: good.leaf }), []);
    assert.match(printed.join(), /lacks its issuer's certificate/u);
    checkConsoleCertificate(openSite(good, { console_url: undefined }), []);
    assert.match(printed.join(), /is not used.*"console_url"/u);
    const site = openSite(ca.issue(NAME, { fromDays: -9, toDays: -2 }));
    checkConsoleCertificate(site, install(site));
    checkConsoleCertificate(site);
    assert.equal(printed.filter((line) => /^warning: .* expired at/u.test(line)).length, 2);
  });

  test('may come with two paths to a root, or with an encrypted copy of its key', async () => {
    const older = createPublicCa(path.join(temp.path, 'older'));
    const crossSigned = await runShellIn(
      temp.path,
      `openssl req -x509 -key ca/intermediate.key -subj /CN=intermediate -CA older/root.crt -CAkey older/root.key -days 800`,
    );
    const encryptedKey = createPrivateKey(good.key).export({
      type: 'sec1',
      format: 'pem',
      cipher: 'aes256',
      passphrase: 'x',
    });
    for (const extra of [`${crossSigned}\n${older.root}`, encryptedKey]) {
      const site = openSite({ ...good, chain: good.chain + ca.root + extra });
      assert.equal(readConsoleCertificate(site)?.chainPem, good.chain + ca.root);
    }
  });

  test('cannot take a name that clients verify against the private CA', () => {
    for (const [config, message] of [
      [{ console_url: `https://${HOST.toUpperCase()}` }, /console_url: needs a name of its own/u],
      [{ url: `https://${NAME}` }, /console_url: needs a name of its own/u],
      [{ console_url: 'https://192.0.2.1' }, /console_url: .* not an IP address/u],
      [{ console_url: `https://${NAME}/console/` }, /console_url: .*without a path/u],
      [{ console_url: NAME }, /console_url: must be https:/u],
      [{ hosts: undefined, kubernetes: 'ns', image: 'i', url: 'https://b.example' }, /at your ingress/u],
    ] as const)
      assert.throws(() => openSite(good, config), message);
  });

  test('has an address that sign-ins may return to', () => {
    const people = { issuer: 'https://id.example', client_id: 'c', roles: [{ group: 'g', role: 'admin' }] };
    const { SIGN_IN_FILE } = buildSignInSettings(openSite(good, { sign_in: { people } }), 'pillar-api');
    const { url, console_url } = zSignInSettings.parse(JSON.parse(SIGN_IN_FILE?.text ?? ''));
    assert.deepEqual([url, console_url], [`https://${HOST}:8443`, `https://${NAME}:8443`]);
  });

  test('is renewed without a question, never by --renew, and its expiry is watched', () => {
    const installed = install(openSite(good));
    const site = openSite(ca.issue(NAME, { fromDays: -85, toDays: 5 }));
    const credentials = listInstalledCredentials(site, installed);
    assert.deepEqual(compareSecrets(site, credentials), { lost: [], changed: [], notes: [] });
    const names = credentials.map(({ name }) => name);
    assert.ok(names.includes('console.key'), '"deploy recover" must find it');
    assert.throws(() => requireRenewableSecrets(site.secrets, ['console.key'], names), /your own/u);
    assert.equal(
      listUnmonitoredCertificates(site).find(({ name }) => name === 'console')?.ends_at_ms,
      Number(new X509Certificate(site.secrets.get('console.crt')).validToDate),
    );
    const listing = `==> proxy/console.crt <==\n${install(site)[0]?.files['console.crt']}`;
    assert.throws(
      () => checkCertificateExpiry(parseCertificateListing(listing, site.dir), 30),
      /in secrets\/console\.crt is valid until .* replace that file/u,
    );
  });

  test("an operator's certificate in the place of a generated one is kept, with a warning", () => {
    const site = openSite(good, { console_url: undefined });
    site.secrets.put(`proxy-${HOST}.crt`, good.chain);
    site.secrets.put(`proxy-${HOST}.key`, good.key);
    install(site);
    assert.match(printed.join(), /^warning: secrets\/proxy-a\S+ .*colonnade-proxy.*"console_url"/u);
    const copy = /yours is kept as (\S+)\. /u.exec(printed.join())?.[1] ?? '';
    assert.equal(site.secrets.get(copy), good.chain.trim());
    printed.length = 0;
    install(openSite(good, { console_url: undefined, url: 'https://new.example' }));
    assert.deepEqual(printed, []);
  });
});
