import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getCertificateLifetimeWarnings } from './long-certificates.ts';

const buildOutline = (valid: string) => ({
  tls: { '!generate': { type: 'certificate', ca: 'internal', valid } },
});

test('warns only about a new lifetime of 825 days or more', () => {
  assert.match(
    getCertificateLifetimeWarnings('web', undefined, buildOutline('825d')).join(),
    /web:tls has valid: 825d/u,
  );
  assert.deepEqual(getCertificateLifetimeWarnings('web', undefined, buildOutline('824d')), []);
  assert.deepEqual(getCertificateLifetimeWarnings('web', buildOutline('7300d'), buildOutline('7300d')), []);
  assert.deepEqual(getCertificateLifetimeWarnings('web', undefined, { '!generate': 'password' }), []);
});
