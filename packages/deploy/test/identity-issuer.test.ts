import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { warnAboutNewIdentityIssuer } from '../src/identity-issuer.ts';
import { writeDeploymentFiles } from '../src/write-files.ts';
import { openLocalSite } from './local-pods.ts';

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

test('apply must confirm a new address, and only that', () => {
  const kms = { part: 'crypto-kms', files: { start: "export KMS_IDENTITY_ISSUER='https://a:8443'\n" } };
  const listEffects = (url: string) => warnAboutNewIdentityIssuer({ url, print() {} }, [kms] as never);
  assert.match(listEffects('https://b:8443').join(), /end every workload identity/u);
  assert.deepEqual(listEffects('https://a:8443'), []);
});

const PLACES = {
  Kubernetes: { size: 'small' },
  hosts: { kubernetes: undefined, image: undefined, hosts: ['a'] },
};
for (const [name, place] of Object.entries(PLACES))
  test(`the files for ${name} come with a warning only if the earlier ones had another address`, async () => {
    await using stack = new AsyncDisposableStack();
    const site = await openLocalSite(stack, place);
    const warns = (url: string) => {
      const lines: string[] = [];
      const print = (line: string) => void lines.push(line);
      writeDeploymentFiles(
        { ...site, url, config: { ...site.config, url }, print },
        path.join(site.dir, 'out'),
      );
      return lines.join().includes('ends every workload identity');
    };
    assert.deepEqual([site.url, site.url, 'https://other.example'].map(warns), [false, false, true]);
  });
