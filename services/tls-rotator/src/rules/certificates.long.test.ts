import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { createSecureContext } from 'node:tls';
import {
  createExpiringCa,
  createTestCa,
  type IssuedCertificate,
  runTool,
  type TestCa,
} from '@colonnade/test-support/pki';
import { type TempDir, tempDir } from '@colonnade/test-support/temp';
import { hasAllCertificates, joinBundles } from './ca-bundles.ts';
import { checkSource, type SourceMaterial } from './certificates.ts';

describe('the source', () => {
  let dir: TempDir;
  let root: TestCa;
  let otherCa: TestCa;
  let intermediate: TestCa;
  let leaf: IssuedCertificate;
  let validSource: SourceMaterial;
  before(async () => {
    dir = await tempDir('certificates');
    root = createTestCa(dir.path, 'root');
    otherCa = createTestCa(dir.path, 'other');
    intermediate = root.intermediate('middle');
    leaf = intermediate.issue('ingress');
    validSource = { crt: leaf.cert + intermediate.cert, key: leaf.key, ca: root.cert };
  });
  after(() => dir[Symbol.asyncDispose]());

  const listProblems = (material: SourceMaterial, nowMs = Date.now()) => {
    const verdict = checkSource(material, nowMs);
    if (verdict.ok) return [];
    for (const { reason } of verdict.faults) assert.ok(!reason.includes(leaf.key.slice(40, 60)));
    return verdict.faults.map(({ check, reason }) => `${check}: ${reason}`);
  };

  const listWarnings = (material: SourceMaterial) => {
    const verdict = checkSource(material, Date.now());
    assert.ok(verdict.ok, JSON.stringify(verdict));
    return verdict.facts.warnings.map(({ reason }) => reason);
  };

  test('is rejected if its certificate or key has explicit curve parameters', () => {
    const key = runTool(
      'openssl',
      'ecparam',
      '-name',
      'prime256v1',
      '-param_enc',
      'explicit',
      '-genkey',
      '-noout',
    );
    const problems = listProblems({ crt: root.issue('explicit', { key }).cert, key });
    assert.deepEqual(
      problems.map((problem) => problem.split(' has explicit')[0]),
      ['pem: certificate 1 of tls.crt', 'key: tls.key'],
    );
  });

  test('is rejected if Kubernetes would get a CA that it cannot parse', () => {
    const negative = createTestCa(dir.path, 'negative', '-5');
    const [problem = 'taken'] = listProblems({ ...validSource, ca: root.cert + negative.cert });
    assert.match(
      problem,
      /^encoding: certificate 2 of the CA bundle has a negative serial number, so Kubernetes/u,
    );
    assert.deepEqual(
      listWarnings({ crt: validSource.crt, key: validSource.key, unusedCa: root.cert + negative.cert }),
      [],
    );
  });

  test('is rejected for a chain that Go cannot parse only if an API server depends on it', () => {
    const key = runTool('openssl', 'ecparam', '-name', 'secp256k1', '-genkey', '-noout');
    for (const [malformed, problem] of [
      [root.issue('curve', { key }), /certificate 1 of tls.crt uses an elliptic curve other than/u],
      [root.issue('uri', { names: ['URI:https://example.org./'] }), /malformed subject alternative name/u],
    ] as const) {
      const material = { crt: malformed.cert, key: malformed.key };
      assert.match(listProblems({ ...material, ca: root.cert })[0] ?? 'taken', problem);
      assert.match(listWarnings({ ...material, unusedCa: root.cert })[0] ?? 'none', problem);
    }
  });

  test("neither counts nor keeps a node's certificates that its API server skips", () => {
    for (const currentBundle of [
      otherCa.cert.replaceAll('CERTIFICATE', 'TRUSTED CERTIFICATE'),
      `# ${otherCa.cert}`,
    ]) {
      assert.equal(joinBundles(root.cert, currentBundle), root.cert);
      assert.ok(!hasAllCertificates(currentBundle, currentBundle));
    }
    assert.ok(hasAllCertificates(otherCa.cert.replaceAll('\n', '\r\n'), otherCa.cert));
  });

  test('is accepted when complete', () => {
    const verdict = checkSource(validSource, Date.now());
    assert.ok(verdict.ok);
    assert.equal(verdict.facts.caBundle, `${root.cert.trim()}\n`);
    assert.ok(verdict.facts.notAfterMs > Date.now());
    assert.match(verdict.facts.chainFingerprint, /^[0-9a-f]{64}$/u);
    assert.deepEqual(
      listProblems({ crt: leaf.cert + intermediate.cert + root.cert, key: leaf.key, ca: root.cert }),
      [],
      'with its root',
    );
    assert.deepEqual(
      listProblems({ crt: leaf.cert + intermediate.cert, key: leaf.key }),
      [],
      'without a bundle',
    );
    assert.deepEqual(
      listProblems({ ...validSource, crt: `# ours\r\n${validSource.crt.replaceAll('\n', '\r\n')}` }),
      [],
    );
    assert.deepEqual(
      listProblems({ ...validSource, ca: root.cert + otherCa.cert + root.cert }),
      [],
      'one of several CAs',
    );
  });

  test('is written in a form that a TLS server can read, regardless of line endings', () => {
    const trim = (text: string) => text.trim();
    const key = `${runTool('openssl', 'ecparam', '-name', 'prime256v1')}${leaf.key}`;
    for (const [description, material] of [
      ['a leaf without its last line end', { ...validSource, crt: trim(leaf.cert) + intermediate.cert }],
      ['no last line end at all', { ...validSource, crt: trim(validSource.crt), key: trim(validSource.key) }],
      ['line ends of Windows', { ...validSource, crt: validSource.crt.replaceAll('\n', '\r\n') }],
      ['comments', { ...validSource, crt: `subject=ingress\n${leaf.cert}\n\nissuer\n${intermediate.cert}` }],
      [
        'parameters before the key, joined',
        { ...validSource, key: key.replace('-----\n-----', '----------') },
      ],
    ] as const) {
      const verdict = checkSource(material, Date.now());
      assert.ok(verdict.ok, description);
      assert.equal(verdict.facts.crt, validSource.crt, description);
      assert.doesNotThrow(
        () => createSecureContext({ cert: verdict.facts.crt, key: verdict.facts.key }),
        description,
      );
    }
    const baseline = checkSource(validSource, Date.now());
    assert.ok(baseline.ok && baseline.facts.key === validSource.key, 'what is in order stays as it is');
  });

  test('is accepted with any CA bundle if that bundle is unused', () => {
    const expiredRoot = root.issue('old root', { notAfter: '20210101000000Z' });
    for (const unusedCa of [
      '',
      '\n',
      'rubbish',
      expiredRoot.cert,
      root.cert + expiredRoot.cert,
      root.cert.slice(0, -40),
    ])
      assert.deepEqual(listWarnings({ crt: validSource.crt, key: validSource.key, unusedCa }), [], unusedCa);
  });

  test('has expired CAs removed from its bundle with a warning, and is rejected if all have expired', () => {
    const later = Date.now() + 10 * 86_400_000;
    const shortLivedCa = createExpiringCa(dir.path, 5);
    const verdict = checkSource({ ...validSource, ca: shortLivedCa + root.cert }, later);
    assert.ok(verdict.ok);
    assert.equal(verdict.facts.caBundle, root.cert);
    assert.match(verdict.facts.warnings[0]?.reason ?? '', /^certificate 1 of the CA bundle expired/u);
    assert.ok(verdict.facts.notAfterMs > later);
    assert.match(
      listProblems({ ...validSource, ca: shortLivedCa }, later).at(-1) ?? '',
      /^dates: certificate 1 of the CA bundle/u,
    );
  });

  test('is accepted with a warning if an intermediate may be missing', () => {
    const missingIntermediate = [/^tls\.crt may be missing an intermediate/u];
    const leafOnly = { crt: leaf.cert, key: leaf.key };
    const direct = root.issue('direct');
    const selfSigned = { crt: otherCa.cert, key: otherCa.key };
    for (const [description, material, expected] of [
      ['nothing is known of its issuer', leafOnly, missingIntermediate],
      ['another CA issued it', { ...leafOnly, unusedCa: root.cert }, missingIntermediate],
      ['its issuer is a CA of the bundle', { crt: direct.cert, key: direct.key, unusedCa: root.cert }, []],
      ['it signed itself', selfSigned, []],
      ['the intermediate is there', { ...leafOnly, crt: validSource.crt }, []],
    ] as const) {
      const warnings = listWarnings(material);
      assert.equal(warnings.length, expected.length, description);
      for (const [index, pattern] of expected.entries())
        assert.match(warnings[index] ?? '', pattern, description);
    }
  });

  test('is accepted with a PKCS#8 key', () => {
    const pkcs8 = runTool('openssl', 'pkcs8', '-topk8', '-nocrypt', '-in', leaf.keyFile);
    assert.deepEqual(listProblems({ ...validSource, key: pkcs8 }), []);
  });

  test('is rejected when invalid, with the name of the failed check', () => {
    const unrelatedLeaf = otherCa.issue('ingress');
    const table: [string, Partial<SourceMaterial>, RegExp][] = [
      ['no PEM', { crt: 'hello' }, /^pem: tls\.crt contains no PEM block/u],
      ['empty', { crt: '', key: '' }, /^pem/u],
      ['cut off', { crt: validSource.crt.slice(0, -40) }, /^pem: tls\.crt is cut off/u],
      [
        'garbled',
        { crt: `-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n` },
        /^pem: block 1/u,
      ],
      [
        'a key among certificates',
        { crt: leaf.cert + leaf.key },
        /^pem: block 2 of tls\.crt is a private key/u,
      ],
      ['another key', { key: unrelatedLeaf.key }, /^key: tls\.key does not match/u],
      ['no key', { key: leaf.cert }, /^key: tls\.key must contain exactly one/u],
      ['two keys', { key: leaf.key + leaf.key }, /^key/u],
      ['without its intermediate', { crt: leaf.cert }, /^chain: the last certificate.*intermediate/u],
      ['in the wrong order', { crt: intermediate.cert + leaf.cert }, /^(key|chain)/u],
      ['a chain of someone else', { crt: leaf.cert + otherCa.cert }, /^chain: certificate 1/u],
      ['a second leaf', { crt: leaf.cert + unrelatedLeaf.cert }, /^chain/u],
      ['another CA', { ca: otherCa.cert }, /^chain/u],
      ['a bundle that is no CA', { ca: leaf.cert + root.cert }, /^ca-bundle: certificate 1/u],
      ['an empty bundle', { ca: '' }, /^pem: the CA bundle contains no PEM block/u],
      ['far too large', { crt: 'x'.repeat(300_000) }, /^pem: tls\.crt is larger/u],
    ];
    for (const [description, overrides, expected] of table)
      assert.match(listProblems({ ...validSource, ...overrides })[0] ?? 'taken', expected, description);
  });

  test('expires with its earliest certificate, in either the chain or the bundle', () => {
    const longLived = root.issue('long', { notAfter: '20990101000000Z' });
    const verdict = checkSource({ crt: longLived.cert, key: longLived.key, ca: root.cert }, Date.now());
    assert.ok(verdict.ok);
    const days = (verdict.facts.notAfterMs - Date.now()) / 86_400_000;
    assert.ok(days > 29 && days <= 30, `${days}`);
  });

  test('provides a key for the nodes only if that field holds a key and nothing else', () => {
    for (const key of [leaf.key, runTool('openssl', 'ecparam', '-name', 'prime256v1', '-genkey')])
      assert.deepEqual(listProblems({ ...validSource, extraKey: key }), []);
    for (const [text, expected] of [
      ['apiVersion: v1\nkind: Pod\n', /^key: the key of writeKey must contain exactly one/u],
      [`kind: Pod\n${leaf.key}`, /^key: the key of writeKey contains data other than/u],
      [leaf.cert, /^key: the key of writeKey/u],
    ] as const)
      assert.match(listProblems({ ...validSource, extraKey: text })[0] ?? 'taken', expected);
  });

  test('is rejected outside its validity period', () => {
    const expired = root.issue('late', { notAfter: '20210101000000Z' });
    const [problem] = listProblems({ crt: expired.cert, key: expired.key, ca: root.cert });
    assert.match(problem ?? '', /^dates: certificate 1 of tls\.crt expired/u);
    assert.match(
      listProblems(validSource, Date.now() - 5 * 86_400_000)[0] ?? '',
      /^dates: .*not valid before/u,
    );
    assert.match(
      listProblems(validSource, Date.now() + 25 * 86_400_000)[0] ?? '',
      /^dates: certificate 1 of tls.crt expired/u,
    );
    assert.match(
      listProblems(validSource, Date.now() + 40 * 86_400_000).at(-1) ?? '',
      /^dates: certificate 1 of the CA bundle/u,
    );
  });

  test('joins bundles with the new CAs first, skipping duplicates and unreadable blocks', () => {
    const joined = joinBundles(root.cert, `rubbish\n${otherCa.cert}${root.cert}`);
    assert.equal(joined, `${root.cert.trim()}\n${otherCa.cert.trim()}\n`);
    assert.ok(hasAllCertificates(joined, root.cert));
    assert.ok(hasAllCertificates(joined, otherCa.cert));
    assert.ok(!hasAllCertificates(root.cert, joined));
    const manyCas = Array.from(
      { length: 70 },
      (_, i) => `${createTestCa(dir.path, `many ${i}`).cert.trim()}\n`,
    );
    const largeBundle = joinBundles(root.cert, manyCas.join(''));
    assert.ok(
      manyCas.every((ca) => hasAllCertificates(largeBundle, ca)),
      'none is left out of a large one',
    );
  });
});
