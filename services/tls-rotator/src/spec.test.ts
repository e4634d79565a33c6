import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { parse } from 'yaml';
import { z } from 'zod';
import { type Allowlist, parseAllowedSpec, zIngressTlsSpec } from './spec.ts';

const ALLOWED: Allowlist = {
  sourceNamespaces: ['ingress'],
  pathPrefixes: ['/etc/kubernetes/'],
  nodeAddresses: { check: (address) => address === '10.0.0.1' },
};
const ssh = { keySecretRef: { name: 'k' }, knownHostsSecretRef: { name: 'h' } };
const read = (oidc: object, namespace = 'ingress') =>
  parseAllowedSpec(
    {
      metadata: { name: 'x', uid: 'u', resourceVersion: '1' },
      spec: {
        sourceSecretRef: { namespace, name: 'tls' },
        namespaces: ['*'],
        apiServerOIDC: { enabled: true, ssh, ...oidc },
      },
    },
    ALLOWED,
  );

test('a spec is checked against what the settings allow', () => {
  assert.equal(read({}).apiServerOIDC.destCAPath, '/etc/kubernetes/pki/ingress-ca.crt');
  const key = (path: string) => ({ writeKey: { enabled: true, path } });
  for (const [oidc, code, message] of [
    [{ destCAPath: '/etc/passwd' }, 'forbidden', /ALLOWED_NODE_PATHS does not allow \/etc\/passwd/u],
    [key('/opt/key'), 'forbidden', /ALLOWED_NODE_PATHS/u],
    [{ nodes: { list: [{ name: 'n', address: '10.0.0.2' }] } }, 'forbidden', /ALLOWED_NODE_ADDRESSES/u],
    [
      key('/etc/kubernetes/pki/ingress-ca.crt'),
      'unprocessable',
      /writeKey\.path is the same as the CA file/u,
    ],
    [
      { destCAPath: '/etc/kubernetes/manifests/kube-apiserver.yaml' },
      'unprocessable',
      /folder of the manifest/u,
    ],
    [key('/etc/kubernetes/manifests/other.yaml'), 'unprocessable', /folder of the manifest/u],
    [{ destCAPath: '/etc/kubernetes/colonnade-tls/journal' }, 'unprocessable', /or in colonnade-tls/u],
    [
      { reload: { enabled: true, issuerURL: 'https://x', configPath: '/etc/kubernetes/manifests/a.yaml' } },
      'unprocessable',
      /folder of the manifest/u,
    ],
  ] as const)
    assert.throws(() => read(oidc), { code, message }, JSON.stringify(oidc));
  assert.throws(() => read({}, 'elsewhere'), { code: 'forbidden', message: /ALLOWED_SOURCE_NAMESPACES/u });
});

test('a selector keeps a label named __proto__, because dropping it would select every namespace', () => {
  const matchLabels = JSON.parse('{"__proto__":"a"}');
  const spec = zIngressTlsSpec.parse({
    sourceSecretRef: { namespace: 'a', name: 'b' },
    namespaceSelector: { matchLabels },
  });
  assert.deepEqual(Object.keys(spec.namespaceSelector?.matchLabels ?? {}), ['__proto__']);
});

type Schema = { properties?: Record<string, Schema>; items?: Schema; [keyword: string]: unknown };

const RULES = [
  'type',
  'enum',
  'pattern',
  'minimum',
  'maximum',
  'maxLength',
  'minItems',
  'maxItems',
  'required',
];

function compare(zodSchema: Schema, crd: Schema | undefined, fieldPath: string): void {
  const listFields = (schema?: Schema) => Object.keys(schema?.properties ?? {}).sort();
  assert.deepEqual(listFields(zodSchema), listFields(crd), `${fieldPath}: fields`);
  for (const rule of RULES.filter((keyword) => keyword in zodSchema))
    assert.equal(
      String(zodSchema[rule]).replaceAll('\\/', '/'),
      String(crd?.[rule]),
      `${fieldPath}: ${rule}`,
    );
  if (zodSchema.type !== 'object' && zodSchema.type !== 'array')
    assert.equal(zodSchema.default, crd?.default, `${fieldPath}: default`);
  if (zodSchema.items !== undefined) compare(zodSchema.items, crd?.items, `${fieldPath}[]`);
  for (const [name, field] of Object.entries(zodSchema.properties ?? {}))
    compare(field, crd?.properties?.[name], `${fieldPath}.${name}`);
}

test('crd.yaml has exactly the fields, defaults and limits of the spec', async () => {
  const file = new URL('../../../infra/kubernetes/tls-rotator/crd.yaml', import.meta.url);
  const [{ schema }] = parse(await readFile(file, 'utf8')).spec.versions;
  compare(
    z.toJSONSchema(zIngressTlsSpec, { io: 'input', unrepresentable: 'any' }) as Schema,
    schema.openAPIV3Schema.properties.spec,
    'spec',
  );
});
