import assert from 'node:assert/strict';
import { test } from 'node:test';
import { warnAboutNewIdentityIssuer } from '../src/identity-issuer.ts';

test('warns only if the address differs from the installed issuer', () => {
  const kms = { part: 'crypto-kms', files: { start: "export KMS_IDENTITY_ISSUER='https://a:8443'\n" } };
  const collectWarnings = (url: string, installed: object[]) => {
    const lines: string[] = [];
    warnAboutNewIdentityIssuer({ url, print: (line) => void lines.push(line) }, installed as never);
    return lines.join();
  };
  assert.match(collectWarnings('https://b:8443', [kms]), /^warning: .*ends every workload identity/u);
  assert.equal(collectWarnings('https://a:8443', [kms]), '');
  assert.equal(collectWarnings('https://b:8443', []), '');
});
