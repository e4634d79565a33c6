import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseLoadedHash, readIssuerCa, replaceIssuerCa } from './auth-config.ts';

const OLD_CA = '-----BEGIN CERTIFICATE-----\nAAA=\n-----END CERTIFICATE-----\n';
const NEW_CA = '-----BEGIN CERTIFICATE-----\nBBB=\n-----END CERTIFICATE-----\n';
const url = 'https://dex.example';
const CONFIG = `# of our installer
apiVersion: apiserver.config.k8s.io/v1
kind: AuthenticationConfiguration
jwt:
  - issuer: { url: https://other.example, audiences: [ a ] } # not ours
  - issuer:
      url: https://dex.example
      audiences: [ kubernetes ]
      certificateAuthority: |
        ${OLD_CA.trimEnd().replaceAll('\n', '\n        ')}
    claimMappings:
      username: { claim: sub, prefix: "oidc:" }
anonymous: { enabled: false }
`;

test("replaces one issuer's CA and leaves everything else unchanged", () => {
  assert.equal(readIssuerCa(CONFIG, url), OLD_CA);
  const text = replaceIssuerCa(CONFIG, url, NEW_CA);
  assert.equal(readIssuerCa(text, url), NEW_CA);
  assert.equal(text, CONFIG.replace('AAA=', 'BBB='));
});

test('adds a CA to an issuer that has none, in YAML or JSON', () => {
  for (const config of [CONFIG.replace('https://dex.example', 'https://x.example'), buildJsonConfig()]) {
    const issuer = 'https://other.example';
    assert.equal(readIssuerCa(config, issuer), '');
    assert.equal(readIssuerCa(replaceIssuerCa(config, issuer, NEW_CA), issuer), NEW_CA);
  }
  function buildJsonConfig() {
    return JSON.stringify({
      kind: 'AuthenticationConfiguration',
      jwt: [{ issuer: { url: 'https://other.example' } }],
    });
  }
});

test('rejects an invalid configuration, or one without the issuer', () => {
  for (const invalidConfig of [
    '',
    'a: [',
    'kind: Pod',
    'kind: AuthenticationConfiguration',
    OLD_CA,
    '[]',
    '1',
    'null',
  ])
    assert.throws(
      () => replaceIssuerCa(invalidConfig, url, NEW_CA),
      { code: 'unprocessable' },
      invalidConfig,
    );
  assert.throws(() => readIssuerCa(CONFIG, 'https://dex.example/'), { code: 'unprocessable' });
});

test("reads the loaded configuration's hash from the API server's metrics", () => {
  const hash = 'a'.repeat(64);
  const name = 'apiserver_authentication_config_controller_last_config_info';
  assert.equal(
    parseLoadedHash(`${name}{apiserver_id_hash="sha256:${'b'.repeat(64)}",hash="sha256:${hash}"} 1`),
    hash,
  );
  assert.equal(parseLoadedHash(`${name}{hash="sha256:${hash}",x="y"} 1`), hash);
  for (const otherLine of [`# HELP ${name} …`, `${name}{hash=""} 1`, `x${name}{hash="sha256:${hash}"} 1`])
    assert.equal(parseLoadedHash(otherLine), undefined);
});
