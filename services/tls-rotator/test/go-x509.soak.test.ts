import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import path from 'node:path';
import { describe, test } from 'node:test';
import { rootCertificates } from 'node:tls';
import { buildGo, skipWithoutGo } from '@colonnade/test-support/go';
import { createRandom } from '@colonnade/test-support/random';
import { seed } from '@colonnade/test-support/seed';
import { tempDir } from '@colonnade/test-support/temp';
import { findGoParseProblem } from '../src/rules/go-x509/certificate.ts';
import { createSampleCertificates, mutateCertificate } from './certificate-fuzzer.ts';

const CASES = 30_000;

const skip = skipWithoutGo();
// Build outside the test, because on a slow machine the build takes longer than the test timeout.
const program = skip ? '' : await buildGo(path.join(import.meta.dirname, 'go-x509'));

/** Asserts that we refuse the same certificates as Go. @returns how many both accept */
function compare(certificates: readonly Buffer[]): number {
  const lines = certificates.map((der) => der.toString('base64'));
  const output = execFileSync(program, { input: `${lines.join('\n')}\n`, maxBuffer: 2 ** 26 });
  const goResults = output.toString().trim().split('\n');
  assert.equal(goResults.length, certificates.length);
  const differences = certificates.flatMap((der, index) => {
    const ourResult = findGoParseProblem(der) ?? 'ok';
    return (ourResult === 'ok') === (goResults[index] === 'ok')
      ? []
      : [{ ours: ourResult, go: goResults[index], der: lines[index] }];
  });
  assert.deepEqual(differences.slice(0, 5), []);
  return goResults.filter((result) => result === 'ok').length;
}

describe(`the rules for certificates against Go, seed ${seed}`, { skip }, () => {
  test('accept the public root CAs', () => {
    assert.ok(compare(rootCertificates.map((pem) => new X509Certificate(pem).raw)) > 100);
  });

  test(`refuse the same of ${CASES} altered certificates`, async () => {
    await using dir = await tempDir('go-x509');
    const { pick } = createRandom(seed);
    const samples = createSampleCertificates(dir.path);
    assert.equal(compare(samples), samples.length - 2, 'all but secp256k1 and explicit parameters');
    const accepted = compare(Array.from({ length: CASES }, () => mutateCertificate(pick(samples), pick)));
    assert.ok(accepted > CASES / 20 && accepted < CASES / 2, `${accepted} accepted`);
  });
});
