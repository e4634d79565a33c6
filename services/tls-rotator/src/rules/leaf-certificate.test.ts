import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createTestCa } from '@colonnade/test-support/pki';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import {
  coversHost,
  findReplacementRisk,
  matchesFingerprint,
  parseLeafCertificate,
} from './leaf-certificate.ts';

const skip = skipWithoutPrograms('openssl');

const buildLeaf = (...hosts: string[]) => ({ fingerprint: '', hosts, isSelfSigned: false, notAfterMs: 0 });

test('a certificate matches its hosts, and a wildcard matches one label', { skip }, async () => {
  await using dir = await tempDir('leaf');
  const ca = createTestCa(dir.path, 'ca');
  const names = ['DNS:*.Apps.example', 'IP:10.0.0.1', 'IP:fd00::1'];
  const leaf = parseLeafCertificate(ca.issue('cn.example', { names }).cert) ?? assert.fail();
  for (const host of ['SHOP.apps.example', '*.apps.example', '10.0.0.1', 'fd00:0::1'])
    assert.ok(coversHost(leaf, host), host);
  for (const host of ['apps.example', 'a.b.apps.example', 'cn.example', '10.0.0.2'])
    assert.ok(!coversHost(leaf, host), host);
  assert.deepEqual(
    [leaf.isSelfSigned, parseLeafCertificate(ca.cert)?.isSelfSigned, parseLeafCertificate('old')],
    [false, true, undefined],
  );
});

test("a fingerprint may have colons, capitals, spaces and openssl's label", () => {
  for (const text of ['ab01cd', 'AB:01:CD', ' ab 01 cd\n', 'sha256 Fingerprint=AB:01:CD'])
    assert.ok(matchesFingerprint(text, 'ab01cd'), text);
  for (const text of ['', 'true', 'ab01', 'ab01cdef']) assert.ok(!matchesFingerprint(text, 'ab01cd'), text);
});

test('a certificate is flagged for dropping a host or its issuer, but not for covering more hosts', () => {
  const selfSigned = { ...buildLeaf('a.example'), isSelfSigned: true };
  assert.match(
    findReplacementRisk([buildLeaf('*.example')], buildLeaf('a.example')) ?? '',
    /does not name \*\.example,/u,
  );
  assert.match(
    findReplacementRisk([buildLeaf('a.example')], selfSigned) ?? '',
    /^the new certificate is self-signed/u,
  );
  assert.equal(findReplacementRisk([buildLeaf('a.example')], buildLeaf('*.example', 'b.test')), undefined);
  assert.equal(findReplacementRisk([selfSigned], selfSigned), undefined);
  assert.equal(findReplacementRisk([], selfSigned), undefined);
});
