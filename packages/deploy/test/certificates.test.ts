import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { TLSSocket } from 'node:tls';
import { DAY_MS } from '@colonnade/contracts';
import { runProgramOrThrowSync } from '@colonnade/service-kit/subprocess';
import { createTestCa, formatDaysFromNow } from '@colonnade/test-support/pki';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import { ensureCaCertificate, ensureCertificate, isCertificateDue, renewCa } from '../src/certificates.ts';
import { openInstallation } from '../src/installation.ts';
import { openSecrets } from '../src/secrets.ts';
import { listAllStreams } from '../src/servers/nats.ts';

const skip = skipWithoutPrograms('openssl');
const HOSTS = ['a.example'];

async function openFolder(t: TestContext) {
  const dir = await tempDir('certificates');
  t.after(() => dir[Symbol.asyncDispose]());
  const secrets = openSecrets(dir.path, true);
  const ensure = () => ensureCertificate({ secrets, print() {} }, 'redis', HOSTS)['tls.crt'].trim();
  ensure();
  /** Replaces a certificate with one that lasts for `days`, and keeps its key. */
  const sign = (name: string, subject: string, days: number) => {
    const signer = ['-CA', secrets.path('ca.crt'), '-CAkey', secrets.path('ca.key')];
    const rest =
      name === 'ca'
        ? ['-addext', 'basicConstraints=critical,CA:TRUE']
        : ['-addext', `subjectAltName=DNS:${HOSTS}`, ...signer];
    const args = ['req', '-x509', '-config', '/dev/null', '-subj', subject, '-days', String(days), ...rest];
    secrets.put(
      `${name}.crt`,
      runProgramOrThrowSync('openssl', [...args, '-key', secrets.path(`${name}.key`)]),
    );
    return secrets.get(`${name}.crt`);
  };
  return { secrets, ensure, sign };
}

const readExpiryMs = (pem: string) => Number(new X509Certificate(pem).validToDate);

test('a certificate lasts as long as its CA, and is issued only once', { skip }, async (t) => {
  const { secrets, ensure } = await openFolder(t);
  const issued = ensure();
  const gapMs = readExpiryMs(issued) - readExpiryMs(ensureCaCertificate(secrets));
  assert.ok(gapMs >= 0 && gapMs <= DAY_MS, `it ends ${gapMs / DAY_MS} days after its CA`);
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() + 3640 * DAY_MS });
  assert.equal(ensure(), issued);
});

test("a shorter certificate of ours is extended, but not the operator's", { skip }, async (t) => {
  const { secrets, ensure, sign } = await openFolder(t);
  sign('redis', '/CN=Colonnade redis', 397);
  assert.ok(readExpiryMs(ensure()) >= readExpiryMs(secrets.get('ca.crt')));
  const supplied = sign('redis', '/CN=a.example', 90);
  assert.equal(ensure(), supplied);
  sign('redis', '/CN=a.example', 59);
  assert.equal(isCertificateDue(secrets, 'redis', HOSTS), true);
  const withoutKey = sign('redis', '/CN=Colonnade redis', 10);
  secrets.remove('ca.key');
  assert.equal(ensure(), withoutKey);
});

test('a new CA signs nothing before the masters can trust it', { skip }, async (t) => {
  const { secrets, ensure, sign } = await openFolder(t);
  sign('ca', '/CN=Colonnade ca', 20);
  secrets.remove('redis.crt');
  const endsWithCa = ensure();
  assert.equal(ensure(), endsWithCa);
  const shorter = sign('redis', '/CN=Colonnade redis', 20);
  renewCa(secrets, 'ca');
  assert.equal(ensure(), shorter);
});

test('a shorter certificate is not extended while its CA is being replaced', { skip }, async (t) => {
  const { secrets, ensure, sign } = await openFolder(t);
  const shorter = sign('redis', '/CN=Colonnade redis', 397);
  renewCa(secrets, 'ca');
  assert.equal(ensure(), shorter);
});

test('an expired CA is refused, with the way out', { skip }, async (t) => {
  const { ensure } = await openFolder(t);
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() + 3660 * DAY_MS });
  assert.throws(ensure, { code: 'misconfigured', message: /ca\.crt expired on .*--renew ca\.key/u });
});

test('a server with an expired certificate gives an error that says what to do', { skip }, async (t) => {
  await using dir = await tempDir('expired');
  const ca = createTestCa(dir.path, 'ca');
  const { cert, key } = ca.issue('nats', { notAfter: formatDaysFromNow(-1) });
  // The handshake fails right after NATS's greeting.
  await using server = createServer((socket) => {
    socket.write('INFO {"tls_required":true,"version":"2.12.0"}\r\n');
    new TLSSocket(socket, { isServer: true, cert, key }).on('error', () => {}).resume();
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const file = path.join(dir.path, 'colonnade.yaml');
  writeFileSync(file, `hosts: [127.0.0.1]\nports: { nats: ${(server.address() as AddressInfo).port} }`);
  const site = openInstallation(file, { version: '1', signal: t.signal, print() {}, createSecrets: true });
  site.secrets.put('ca.crt', ca.cert);
  await assert.rejects(listAllStreams(site), {
    code: 'unavailable',
    message: /^the certificate of NATS has expired\. .*"colonnade deploy apply"/u,
  });
});
