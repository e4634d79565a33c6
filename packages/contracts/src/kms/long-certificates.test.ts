import assert from 'node:assert/strict';
import { test } from 'node:test';
import { warnOfLongCertificates } from './long-certificates.ts';

const lasting = (valid: string) => ({ tls: { '!generate': { type: 'certificate', ca: 'internal', valid } } });

test('warns only about a new lifetime of 825 days or more', () => {
  assert.match(warnOfLongCertificates('web', undefined, lasting('825d')).join(), /web:tls has valid: 825d/u);
  assert.deepEqual(warnOfLongCertificates('web', undefined, lasting('824d')), []);
  assert.deepEqual(warnOfLongCertificates('web', lasting('7300d'), lasting('7300d')), []);
  assert.deepEqual(warnOfLongCertificates('web', undefined, { '!generate': 'password' }), []);
});
