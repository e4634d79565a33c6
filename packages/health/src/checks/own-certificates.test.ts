import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkOwnCertificates } from './own-certificates.ts';

test('the CA of deploy gets a warning half a year ahead, and becomes a problem two weeks ahead', () => {
  const checkCa = (name: string, days: number) =>
    checkOwnCertificates([
      { certificates: [{ name, is_ca: true, ends_at_ms: Date.now() + days * 86_400_000 }] },
    ])[0];
  assert.equal(checkCa('Colonnade ca', 181)?.warning, undefined);
  assert.equal(checkCa('A public CA', 179)?.warning, undefined);
  assert.equal(checkCa('Colonnade ca', 179)?.problem, undefined);
  assert.match(checkCa('Colonnade ca', 179)?.warning ?? '', /#replace-the-ca/u);
  assert.match(checkCa('routes-ca', 13)?.problem?.detail ?? '', /#replace-the-ca/u);
});
