import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getLongCertificateWarnings } from './long-certificates.ts';

const buildOutline = (valid: string) => ({
  tls: { '!generate': { type: 'certificate', ca: 'internal', valid } },
});

test('warns only about a new lifetime of 825 days or more', () => {
  assert.match(
    getLongCertificateWarnings('web', undefined, buildOutline('825d')).join(),
    /web:tls has valid: 825d/u,
  );
  assert.deepEqual(getLongCertificateWarnings('web', undefined, buildOutline('824d')), []);
  assert.deepEqual(getLongCertificateWarnings('web', buildOutline('7300d'), buildOutline('7300d')), []);
  assert.deepEqual(getLongCertificateWarnings('web', undefined, { '!generate': 'password' }), []);
});
