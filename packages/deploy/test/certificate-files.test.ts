import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { createTestCa, formatDaysFromNow } from '@colonnade/test-support/pki';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import {
  checkCertificateExpiry,
  LIST_CERTIFICATES_COMMAND,
  parseCertificateListing,
} from '../src/certificate-files.ts';

const skip = skipWithoutPrograms('openssl');

test('names the file of the certificate that expires first, and advises by who supplied it', {
  skip,
}, async () => {
  await using dir = await tempDir('certificate-files');
  const sh = (script: string) =>
    execFileSync('sh', ['-ec', script], { cwd: dir.path, encoding: 'utf8', stdio: 'pipe' });
  sh(`mkdir nats pillar-api
new() { openssl req -x509 -newkey ed25519 -nodes -keyout key -days $1 -subj /CN=$2; }
printf %s "$(new 400 long)" >nats/ca.crt; { new 400 long; new 20 short; } >pillar-api/issuer-ca.crt`);
  const check = (days: number) =>
    checkCertificateExpiry(parseCertificateListing(sh(LIST_CERTIFICATES_COMMAND), dir.path), days);
  assert.match(check(10), /^valid for (?:19|20) more days$/u);
  assert.throws(
    () => check(30),
    /CN=short in \/etc\/colonnade\/pillar-api\/issuer-ca\.crt .*replace the CA/u,
  );
  sh('mkdir files; cp -r pillar-api files');
  assert.throws(() => check(30), /CN=short in files\/pillar-api\/issuer-ca\.crt .*replace that file/u);
});

test('a short-lived certificate fails only once its renewal is overdue, and hides no other', {
  skip,
}, async () => {
  await using dir = await tempDir('certificate-files');
  const ca = createTestCa(dir.path, 'ca');
  const issueFile = (name: string, from: number, to: number) => ({
    name,
    pem: ca.issue(name, { notBefore: formatDaysFromNow(from), notAfter: formatDaysFromNow(to) }).cert,
  });
  const onSchedule = issueFile('weekly', -4, 3);
  assert.match(checkCertificateExpiry([onSchedule], 30), /^valid for [23] more days$/u);
  assert.throws(() => checkCertificateExpiry([issueFile('late', -6, 1)], 30), /CN=late/u);
  assert.throws(() => checkCertificateExpiry([onSchedule, issueFile('yearly', -340, 25)], 30), /CN=yearly/u);
});

test('an expired CA fails only if it issued the certificate beside it', { skip }, async (t) => {
  await using dir = await tempDir('certificate-files');
  const issuer = createTestCa(dir.path, 'issuer');
  const unrelated = createTestCa(dir.path, 'unrelated');
  const { cert } = issuer.issue('server', {
    notBefore: formatDaysFromNow(-1),
    notAfter: formatDaysFromNow(400),
  });
  const later = Date.now() + 40 * 86_400_000;
  t.mock.method(Date, 'now', () => later);
  const checkWith = (ca: string) => checkCertificateExpiry([{ name: 'chain.crt', pem: cert + ca }], 30);
  assert.match(checkWith(unrelated.cert), /^valid for/u);
  assert.throws(() => checkWith(issuer.cert), /CN=issuer/u);
});
