import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { createSecureContext } from 'node:tls';
import { type TempDir, tempDir } from '../../../../test/support/temp.ts';
import { type Authority, expiringCa, type Issued, makeCa, runTool } from '../../test/pki.ts';
import { bundleHolds, joinBundles } from './bundles.ts';
import { checkSource, type SourceMaterial } from './certificates.ts';

describe('the source', () => {
  let dir: TempDir;
  let root: Authority;
  let other: Authority;
  let middle: Authority;
  let leaf: Issued;
  let good: SourceMaterial;
  before(async () => {
    dir = await tempDir('certificates');
    root = makeCa(dir.path, 'root');
    other = makeCa(dir.path, 'other');
    middle = root.intermediate('middle');
    leaf = middle.issue('ingress');
    good = { crt: leaf.cert + middle.cert, key: leaf.key, ca: root.cert };
  });
  after(() => dir[Symbol.asyncDispose]());

  const faultsOf = (material: SourceMaterial, nowMs = Date.now()) => {
    const verdict = checkSource(material, nowMs);
    if (verdict.ok) return [];
    for (const { reason } of verdict.faults) assert.ok(!reason.includes(leaf.key.slice(40, 60)));
    return verdict.faults.map(({ check, reason }) => `${check}: ${reason}`);
  };

  const warningsOf = (material: SourceMaterial) => {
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
    const faults = faultsOf({ crt: root.issue('explicit', { key }).cert, key });
    assert.deepEqual(
      faults.map((fault) => fault.split(' has explicit')[0]),
      ['pem: certificate 1 of tls.crt', 'key: tls.key'],
    );
  });

  test('is rejected if Kubernetes would get a CA that it cannot parse', () => {
    const negative = makeCa(dir.path, 'negative', '-5');
    const [fault = 'taken'] = faultsOf({ ...good, ca: root.cert + negative.cert });
    assert.match(
      fault,
      /^encoding: certificate 2 of the CA bundle has a negative serial number, so Kubernetes/u,
    );
    assert.deepEqual(warningsOf({ crt: good.crt, key: good.key, unusedCa: root.cert + negative.cert }), []);
  });

  test('is rejected for a chain that Go cannot parse only if an API server depends on it', () => {
    const key = runTool('openssl', 'ecparam', '-name', 'secp256k1', '-genkey', '-noout');
    for (const [odd, problem] of [
      [root.issue('curve', { key }), /certificate 1 of tls.crt uses an elliptic curve other than/u],
      [root.issue('uri', { names: ['URI:https://example.org./'] }), /malformed subject alternative name/u],
    ] as const) {
      const material = { crt: odd.cert, key: odd.key };
      assert.match(faultsOf({ ...material, ca: root.cert })[0] ?? 'taken', problem);
      assert.match(warningsOf({ ...material, unusedCa: root.cert })[0] ?? 'none', problem);
    }
  });

  test("neither counts nor keeps a node's certificates that its API server skips", () => {
    for (const present of [other.cert.replaceAll('CERTIFICATE', 'TRUSTED CERTIFICATE'), `# ${other.cert}`]) {
      assert.equal(joinBundles(root.cert, present), root.cert);
      assert.ok(!bundleHolds(present, present));
    }
    assert.ok(bundleHolds(other.cert.replaceAll('\n', '\r\n'), other.cert));
  });

  test('is accepted when complete', () => {
    const verdict = checkSource(good, Date.now());
    assert.ok(verdict.ok);
    assert.equal(verdict.facts.caBundle, `${root.cert.trim()}\n`);
    assert.ok(verdict.facts.notAfterMs > Date.now());
    assert.match(verdict.facts.chainFingerprint, /^[0-9a-f]{64}$/u);
    assert.deepEqual(
      faultsOf({ crt: leaf.cert + middle.cert + root.cert, key: leaf.key, ca: root.cert }),
      [],
      'with its root',
    );
    assert.deepEqual(faultsOf({ crt: leaf.cert + middle.cert, key: leaf.key }), [], 'without a bundle');
    assert.deepEqual(faultsOf({ ...good, crt: `# ours\r\n${good.crt.replaceAll('\n', '\r\n')}` }), []);
    assert.deepEqual(faultsOf({ ...good, ca: root.cert + other.cert + root.cert }), [], 'one of several CAs');
  });

  test('is written in a form that a TLS server can read, regardless of line endings', () => {
    const tight = (text: string) => text.trim();
    const key = `${runTool('openssl', 'ecparam', '-name', 'prime256v1')}${leaf.key}`;
    for (const [what, material] of [
      ['a leaf without its last line end', { ...good, crt: tight(leaf.cert) + middle.cert }],
      ['no last line end at all', { ...good, crt: tight(good.crt), key: tight(good.key) }],
      ['line ends of Windows', { ...good, crt: good.crt.replaceAll('\n', '\r\n') }],
      ['comments', { ...good, crt: `subject=ingress\n${leaf.cert}\n\nissuer\n${middle.cert}` }],
      ['parameters before the key, joined', { ...good, key: key.replace('-----\n-----', '----------') }],
    ] as const) {
      const verdict = checkSource(material, Date.now());
      assert.ok(verdict.ok, what);
      assert.equal(verdict.facts.crt, good.crt, what);
      assert.doesNotThrow(
        () => createSecureContext({ cert: verdict.facts.crt, key: verdict.facts.key }),
        what,
      );
    }
    const whole = checkSource(good, Date.now());
    assert.ok(whole.ok && whole.facts.key === good.key, 'what is in order stays as it is');
  });

  test('is accepted with any CA bundle if that bundle is unused', () => {
    const late = root.issue('old root', { notAfter: '20210101000000Z' });
    for (const unusedCa of ['', '\n', 'rubbish', late.cert, root.cert + late.cert, root.cert.slice(0, -40)])
      assert.deepEqual(warningsOf({ crt: good.crt, key: good.key, unusedCa }), [], unusedCa);
  });

  test('has expired CAs removed from its bundle with a warning, and is rejected if all have expired', () => {
    const later = Date.now() + 10 * 86_400_000;
    const short = expiringCa(dir.path, 5);
    const verdict = checkSource({ ...good, ca: short + root.cert }, later);
    assert.ok(verdict.ok);
    assert.equal(verdict.facts.caBundle, root.cert);
    assert.match(verdict.facts.warnings[0]?.reason ?? '', /^certificate 1 of the CA bundle expired/u);
    assert.ok(verdict.facts.notAfterMs > later);
    assert.match(
      faultsOf({ ...good, ca: short }, later).at(-1) ?? '',
      /^dates: certificate 1 of the CA bundle/u,
    );
  });

  test('is accepted with a warning if an intermediate may be missing', () => {
    const lacks = [/^tls\.crt may be missing an intermediate/u];
    const alone = { crt: leaf.cert, key: leaf.key };
    const direct = root.issue('direct');
    const itself = { crt: other.cert, key: other.key };
    for (const [what, material, expected] of [
      ['nothing is known of its issuer', alone, lacks],
      ['another CA issued it', { ...alone, unusedCa: root.cert }, lacks],
      ['its issuer is a CA of the bundle', { crt: direct.cert, key: direct.key, unusedCa: root.cert }, []],
      ['it signed itself', itself, []],
      ['the intermediate is there', { ...alone, crt: good.crt }, []],
    ] as const) {
      const found = warningsOf(material);
      assert.equal(found.length, expected.length, what);
      for (const [index, pattern] of expected.entries()) assert.match(found[index] ?? '', pattern, what);
    }
  });

  test('is accepted with a PKCS#8 key', () => {
    const pkcs8 = runTool('openssl', 'pkcs8', '-topk8', '-nocrypt', '-in', leaf.keyFile);
    assert.deepEqual(faultsOf({ ...good, key: pkcs8 }), []);
  });

  test('is rejected when invalid, with the name of the failed check', () => {
    const stranger = other.issue('ingress');
    const table: [string, Partial<SourceMaterial>, RegExp][] = [
      ['no PEM', { crt: 'hello' }, /^pem: tls\.crt contains no PEM block/u],
      ['empty', { crt: '', key: '' }, /^pem/u],
      ['cut off', { crt: good.crt.slice(0, -40) }, /^pem: tls\.crt is cut off/u],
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
      ['another key', { key: stranger.key }, /^key: tls\.key does not match/u],
      ['no key', { key: leaf.cert }, /^key: tls\.key must contain exactly one/u],
      ['two keys', { key: leaf.key + leaf.key }, /^key/u],
      ['without its intermediate', { crt: leaf.cert }, /^chain: the last certificate.*intermediate/u],
      ['in the wrong order', { crt: middle.cert + leaf.cert }, /^(key|chain)/u],
      ['a chain of someone else', { crt: leaf.cert + other.cert }, /^chain: certificate 1/u],
      ['a second leaf', { crt: leaf.cert + stranger.cert }, /^chain/u],
      ['another CA', { ca: other.cert }, /^chain/u],
      ['a bundle that is no CA', { ca: leaf.cert + root.cert }, /^ca-bundle: certificate 1/u],
      ['an empty bundle', { ca: '' }, /^pem: the CA bundle contains no PEM block/u],
      ['far too large', { crt: 'x'.repeat(300_000) }, /^pem: tls\.crt is larger/u],
    ];
    for (const [what, change, expected] of table)
      assert.match(faultsOf({ ...good, ...change })[0] ?? 'taken', expected, what);
  });

  test('expires with its earliest certificate, in either the chain or the bundle', () => {
    const long = root.issue('long', { notAfter: '20990101000000Z' });
    const verdict = checkSource({ crt: long.cert, key: long.key, ca: root.cert }, Date.now());
    assert.ok(verdict.ok);
    const days = (verdict.facts.notAfterMs - Date.now()) / 86_400_000;
    assert.ok(days > 29 && days <= 30, `${days}`);
  });

  test('provides a key for the nodes only if that field holds a key and nothing else', () => {
    for (const key of [leaf.key, runTool('openssl', 'ecparam', '-name', 'prime256v1', '-genkey')])
      assert.deepEqual(faultsOf({ ...good, extraKey: key }), []);
    for (const [text, expected] of [
      ['apiVersion: v1\nkind: Pod\n', /^key: the key of writeKey must contain exactly one/u],
      [`kind: Pod\n${leaf.key}`, /^key: the key of writeKey contains data other than/u],
      [leaf.cert, /^key: the key of writeKey/u],
    ] as const)
      assert.match(faultsOf({ ...good, extraKey: text })[0] ?? 'taken', expected);
  });

  test('is rejected outside its validity period', () => {
    const expired = root.issue('late', { notAfter: '20210101000000Z' });
    const [fault] = faultsOf({ crt: expired.cert, key: expired.key, ca: root.cert });
    assert.match(fault ?? '', /^dates: certificate 1 of tls\.crt expired/u);
    assert.match(faultsOf(good, Date.now() - 5 * 86_400_000)[0] ?? '', /^dates: .*not valid before/u);
    assert.match(
      faultsOf(good, Date.now() + 25 * 86_400_000)[0] ?? '',
      /^dates: certificate 1 of tls.crt expired/u,
    );
    assert.match(
      faultsOf(good, Date.now() + 40 * 86_400_000).at(-1) ?? '',
      /^dates: certificate 1 of the CA bundle/u,
    );
  });

  test('joins bundles with the new CAs first, skipping duplicates and unreadable blocks', () => {
    const joined = joinBundles(root.cert, `rubbish\n${other.cert}${root.cert}`);
    assert.equal(joined, `${root.cert.trim()}\n${other.cert.trim()}\n`);
    assert.ok(bundleHolds(joined, root.cert));
    assert.ok(bundleHolds(joined, other.cert));
    assert.ok(!bundleHolds(root.cert, joined));
    const many = Array.from({ length: 70 }, (_, i) => `${makeCa(dir.path, `many ${i}`).cert.trim()}\n`);
    const all = joinBundles(root.cert, many.join(''));
    assert.ok(
      many.every((one) => bundleHolds(all, one)),
      'none is left out of a large one',
    );
  });
});
