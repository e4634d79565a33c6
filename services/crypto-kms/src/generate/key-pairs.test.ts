import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { DAY_MS } from '@colonnade/contracts/time';
import { KEY_PAIR_GENERATORS } from './key-pairs.ts';

async function issue(rootDays: number, days: number, names = ['web.example']) {
  const root = await KEY_PAIR_GENERATORS.root({ name: 'internal', validMs: rootDays * DAY_MS });
  const { cert } = await KEY_PAIR_GENERATORS.certificate({
    ca: 'internal',
    root,
    names,
    validMs: days * DAY_MS,
  });
  return { root: new X509Certificate(root.cert), cert: new X509Certificate(cert) };
}

const getValidDays = (cert: X509Certificate) =>
  Math.round((cert.validToDate.getTime() - cert.validFromDate.getTime()) / DAY_MS);

test('a certificate ends with its root at the latest', async () => {
  const { root, cert } = await issue(3650, 7300);
  assert.equal(cert.validTo, root.validTo);
  assert.equal(getValidDays((await issue(3650, 30)).cert), 30);
});

test('an expired root issues certificates for a day, so that its rotation can finish', async () => {
  assert.equal(getValidDays((await issue(0, 30)).cert), 1);
});

test('an IP address is signed correctly however it is written', async () => {
  const names = [
    '64:ff9b::192.0.2.33',
    '::ffff:192.0.2.1',
    '1:2:3:4:5:6:10.0.0.1',
    '2001:DB8::',
    '::1',
    '192.0.2.7',
  ];
  const { cert } = await issue(3650, 30, names);
  for (const name of names) assert.equal(cert.checkIP(name), name, cert.subjectAltName);
});
