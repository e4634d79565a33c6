import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { type Kube, startKube } from '@colonnade/test-support/kube';
import { createTestCa, getFingerprint, type TestCa } from '@colonnade/test-support/pki';
import { type TempDir, tempDir } from '@colonnade/test-support/temp';
import {
  applyManifests,
  type ClusterAdmin,
  callOrThrow,
  createClusterAdmin,
  startRotator,
  type TestRotator,
  writeRestrictedKubeconfig,
} from '@colonnade/test-support/tls-rotator/harness';
import { waitFor } from '@colonnade/test-support/wait-for';

type Material = { 'tls.crt': string; 'tls.key': string; 'ca.crt': string };

describe('Secrets on a real API server, with the service account from rbac.yaml', {
  skip: await skipWithoutKube(),
}, () => {
  let dir: TempDir;
  let kube: Kube;
  let cluster: ClusterAdmin;
  let rotator: TestRotator;
  let ca: TestCa;
  let material: Material;
  before(async () => {
    dir = await tempDir('secrets');
    ca = createTestCa(dir.path, 'ca');
    material = createMaterial();
    kube = await startKube();
    await applyManifests(kube.call);
    cluster = createClusterAdmin(kube.call);
    await cluster.createNamespace('ingress');
    await cluster.createSecret('ingress', material, { type: 'kubernetes.io/tls' });
    rotator = await startRotator(await writeRestrictedKubeconfig(kube, dir.path));
  });
  after(async () => {
    await rotator?.[Symbol.asyncDispose]();
    await kube?.[Symbol.asyncDispose]();
    await dir?.[Symbol.asyncDispose]();
  });

  function createMaterial(): Material {
    const intermediate = ca.intermediate('middle');
    const leaf = intermediate.issue('ingress');
    return { 'tls.crt': leaf.cert + intermediate.cert, 'tls.key': leaf.key, 'ca.crt': ca.cert };
  }
  const buildSpec = (overrides = {}) => ({
    sourceSecretRef: { namespace: 'ingress', name: 'ingress-tls' },
    namespaces: ['*'],
    ...overrides,
  });
  const waitForCondition = (name: string, type: string, expected: string) =>
    waitFor(
      `${name} ${type} ${expected}`,
      async () => {
        const condition = await cluster.readCondition(name, type);
        if (condition !== expected)
          throw new Error(`${condition}: ${JSON.stringify(await cluster.readStatus(name))}`);
        return true;
      },
      { limitMs: 60_000 },
    );
  const waitUntilSynced = (namespace: string, name?: string) =>
    waitFor(
      `the certificate in ${namespace}`,
      async () => (await cluster.readSecretData(namespace, name))?.['tls.crt'] === material['tls.crt'],
      { limitMs: 60_000 },
    );
  const readVersions = async (names: readonly string[]) =>
    Promise.all(
      names.map(
        async (namespace) =>
          ((await cluster.readSecret(namespace)).metadata as { resourceVersion: string }).resourceVersion,
      ),
    );

  test('updates only two fields of existing Secrets, and counts missing ones', async () => {
    await cluster.createNamespace('shop');
    await cluster.createNamespace('empty');
    await cluster.createSecret(
      'shop',
      { 'tls.crt': 'old', 'tls.key': 'old', extra: 'mine' },
      { type: 'Opaque' },
    );
    await cluster.createIngress('common', buildSpec());
    await waitForCondition('common', 'Ready', 'True Rotated');
    const shop = await cluster.readSecretData('shop');
    assert.deepEqual(shop, { 'tls.crt': material['tls.crt'], 'tls.key': material['tls.key'], extra: 'mine' });
    const object = await cluster.readSecret('shop');
    assert.equal(object.type, 'Opaque');
    assert.equal((object.metadata as { annotations?: unknown }).annotations, undefined);
    const { targets, source } = await cluster.readStatus('common');
    // The Secret is missing from default, kube-system, kube-public, kube-node-lease, colonnade and empty.
    assert.equal(targets?.missing, 6);
    assert.equal((targets?.updated ?? 0) + (targets?.unchanged ?? 0), 1);
    assert.ok(source?.notAfter);
    assert.ok(
      rotator
        .log()
        .some(
          (entry) => entry.msg === 'target missing' && entry.namespace === 'empty' && entry.level === 'debug',
        ),
    );
    assert.equal(await cluster.readSecretData('empty'), undefined);
  });

  test('creates Secrets with createIfMissing, including in namespaces added later', async () => {
    await cluster.patchIngress('common', { createIfMissing: true });
    await waitUntilSynced('empty');
    await cluster.createNamespace('later');
    await waitUntilSynced('later');
    const createdSecret = await cluster.readSecret('later');
    assert.equal(createdSecret.type, 'kubernetes.io/tls');
    const { annotations } = createdSecret.metadata as { annotations: Record<string, string> };
    assert.match(annotations['tls.dropapp.ru/created-for'] ?? '', /^[0-9a-f-]{36}$/u);
  });

  test('copies a new source everywhere, and writes nothing when nothing has changed', async () => {
    material = createMaterial();
    await cluster.setSecret('ingress', material);
    for (const namespace of ['shop', 'empty', 'later', 'default']) await waitUntilSynced(namespace);
    await waitForCondition('common', 'Ready', 'True Rotated');
    await waitFor(
      'the status of this source',
      async () =>
        (await cluster.readStatus('common')).source?.fingerprint === getFingerprint(material['tls.crt']),
    );
    const namespaces = ['shop', 'empty', 'later', 'default'];
    const before = await readVersions(namespaces);
    const countPasses = () => rotator.service.url && readMetric('colonnade_tls_passes_total{outcome="ok"');
    const count = await countPasses();
    // Any change to a namespace triggers a pass.
    await cluster.merge('/api/v1/namespaces/shop', { metadata: { labels: { looked: 'at' } } });
    await waitFor('another pass', async () => (await countPasses()) > count);
    assert.deepEqual(await readVersions(namespaces), before);
  });

  const readMetric = async (prefix: string) => {
    const text = await (await fetch(`${rotator.service.url}/metrics`)).text();
    const line = text.split('\n').find((entry) => entry.startsWith(prefix));
    return Number(line?.split(' ').at(-1) ?? '0');
  };

  test('a bad source changes nothing, and the condition names the check', async () => {
    const validMaterial = material;
    const [before] = await readVersions(['shop']);
    const otherMaterial = createMaterial();
    const END = '-----END CERTIFICATE-----\n';
    const [leaf] = validMaterial['tls.crt'].split(END);
    const otherIntermediate = otherMaterial['tls.crt'].split(END)[1] + END;
    const invalidCases: [Partial<Record<keyof Material, string | null>>, string, RegExp][] = [
      [{ 'tls.key': otherMaterial['tls.key'] }, 'False SourceInvalid', /^key: /u],
      [{ 'tls.crt': `${leaf}${END}${otherIntermediate}` }, 'False SourceInvalid', /^chain: /u],
      [{ 'tls.crt': validMaterial['tls.crt'].slice(0, 300) }, 'False SourceInvalid', /^pem: /u],
    ];
    for (const [change, expected, message] of invalidCases) {
      await cluster.setSecret('ingress', { ...validMaterial, ...change });
      await waitFor(String(message), async () =>
        message.test(
          (await cluster.readStatus('common')).conditions.find((condition) => condition.type === 'Ready')
            ?.message ?? '',
        ),
      );
      assert.equal(await cluster.readCondition('common', 'Ready'), expected);
      assert.equal((await cluster.readCondition('common', 'Degraded')).split(' ')[0], 'True');
    }
    await cluster.remove(cluster.secretPath('ingress'));
    await waitForCondition('common', 'Ready', 'False SourceMissing');
    await cluster.createSecret('ingress', { 'tls.crt': validMaterial['tls.crt'] });
    await waitForCondition('common', 'Ready', 'False SourceIncomplete');
    assert.deepEqual(await readVersions(['shop']), [before]);
    await cluster.setSecret('ingress', validMaterial);
    await waitForCondition('common', 'Ready', 'True Rotated');
    assert.deepEqual(await readVersions(['shop']), [before]);
    const output = JSON.stringify(await cluster.readStatus('common')) + JSON.stringify(rotator.log());
    for (const text of [validMaterial['tls.key'], otherMaterial['tls.key']])
      assert.ok(!output.includes(text.slice(40, 80)));
  });

  test('restores a deleted or edited Secret, but backs off after three times in ten minutes', async () => {
    await cluster.remove(cluster.secretPath('later'));
    await waitUntilSynced('later');
    await cluster.setSecret('later', { 'tls.crt': 'edited' });
    await waitUntilSynced('later');
    await cluster.setSecret('later', { 'tls.key': 'edited' });
    await waitFor(
      'the key',
      async () => (await cluster.readSecretData('later'))?.['tls.key'] === material['tls.key'],
    );
    await cluster.setSecret('later', { 'tls.crt': 'again' });
    await waitForCondition('common', 'SecretsSynced', 'False Contested');
    assert.equal((await cluster.readSecretData('later'))?.['tls.crt'], 'again');
    const { targets, failures } = await cluster.readStatus('common');
    assert.equal(targets?.contested, 1);
    assert.equal(failures?.[0]?.namespace, 'later');
    await cluster.setSecret('later', material);
    await waitForCondition('common', 'SecretsSynced', 'True Synced');
  });

  test('reports a Secret that is immutable or over quota, and still writes the others', async () => {
    await cluster.createNamespace('stone');
    await waitUntilSynced('stone');
    await cluster.merge(cluster.secretPath('stone'), { immutable: true });
    await cluster.createNamespace('full');
    await waitUntilSynced('full');
    await cluster.merge(cluster.secretPath('full'), {
      data: { 'tls.crt': 'YQ==', big: Buffer.alloc(1_047_900, 97).toString('base64') },
    });
    material = createMaterial();
    await cluster.setSecret('ingress', material);
    await waitForCondition('common', 'SecretsSynced', 'False TargetsFailed');
    await waitUntilSynced('shop');
    await waitFor('both', async () => (await cluster.readStatus('common')).targets?.failed === 2);
    const { failures = [] } = await cluster.readStatus('common');
    assert.match(failures.find((failure) => failure.namespace === 'stone')?.reason ?? '', /immutable/u);
    assert.match(
      failures.find((failure) => failure.namespace === 'full')?.reason ?? '',
      /413|422|400|too large|Too long/iu,
    );
    await cluster.remove(cluster.secretPath('stone'));
    await cluster.remove(cluster.secretPath('full'));
    await waitForCondition('common', 'SecretsSynced', 'True Synced');
  });

  test('gives a Secret to the younger of two claimants only after the older is deleted', async () => {
    await cluster.createIngress('younger', buildSpec({ namespaces: ['shop'] }));
    await waitForCondition('younger', 'SecretsSynced', 'False Conflict');
    assert.equal(await cluster.readCondition('common', 'Ready'), 'True Rotated');
    await cluster.removeIngress('common');
    await waitForCondition('younger', 'Ready', 'True Rotated');
    assert.ok(await cluster.readSecretData('later'), 'Retain is the default');
    await cluster.removeIngress('younger');
    await waitFor('its end', async () => !(await cluster.hasIngress('younger')));
  });

  test('with deletionPolicy Delete, deletes only Secrets it created, when their namespace or the IngressTLS is removed', async () => {
    for (const name of ['left', 'right']) await cluster.createNamespace(name);
    await cluster.createNamespace('foreign');
    await cluster.createSecret('foreign', { 'tls.crt': 'x', 'tls.key': 'x' });
    await cluster.createIngress(
      'tidy',
      buildSpec({
        namespaces: ['left', 'right', 'foreign'],
        createIfMissing: true,
        deletionPolicy: 'Delete',
      }),
    );
    for (const name of ['left', 'right', 'foreign']) await waitUntilSynced(name);
    await cluster.patchIngress('tidy', { namespaces: ['left', 'foreign'] });
    await waitFor(
      'the one that left the list',
      async () => (await cluster.readSecretData('right')) === undefined,
    );
    assert.ok(await cluster.readSecretData('left'));
    await cluster.removeIngress('tidy');
    await waitFor('its end', async () => !(await cluster.hasIngress('tidy')));
    assert.equal(await cluster.readSecretData('left'), undefined);
    assert.ok(await cluster.readSecretData('foreign'), 'somebody else made it');
    assert.ok(await cluster.readSecretData('shop'), 'another IngressTLS made it');
  });

  test('rejects disallowed specs, in either the CRD or the rotator', async () => {
    const assertRefused = async (overrides: object) => {
      const { status, value } = await kube.call('POST', '/apis/tls.dropapp.ru/v1alpha1/ingresstlses', {
        body: JSON.stringify({
          apiVersion: 'tls.dropapp.ru/v1alpha1',
          kind: 'IngressTLS',
          metadata: { name: 'bad' },
          spec: buildSpec(overrides),
        }),
      });
      assert.equal(
        status,
        422,
        JSON.stringify(value, (_, item) => (typeof item === 'bigint' ? Number(item) : item)),
      );
    };
    const ssh = { keySecretRef: { name: 'k' }, knownHostsSecretRef: { name: 'h' } };
    await assertRefused({ namespaces: [] });
    await assertRefused({ namespaces: ['Not A Name'] });
    await assertRefused({ sourceSecretRef: { name: 'x' } });
    await assertRefused({ namespaces: undefined });
    await assertRefused({ namespaceSelector: { matchExpressions: [{ key: 'a', operator: 'NotIn' }] } });
    await assertRefused({ apiServerOIDC: { enabled: true, ssh, destCAPath: '/etc/kubernetes/../passwd' } });
    await assertRefused({ apiServerOIDC: { enabled: true, ssh, destCAPath: '/etc/kubernetes/$(id)' } });
    await assertRefused({ apiServerOIDC: { enabled: true, ssh: { ...ssh, user: 'root; id' } } });
    await assertRefused({
      apiServerOIDC: {
        enabled: true,
        ssh,
        nodes: { matchLabels: { a: 'b' }, list: [{ name: 'n', address: '10.0.0.1' }] },
      },
    });
    await cluster.createNamespace('elsewhere');
    await cluster.createIngress('outside', {
      ...buildSpec(),
      sourceSecretRef: { namespace: 'elsewhere', name: 'ingress-tls' },
    });
    await waitForCondition('outside', 'Ready', 'False NotAllowed');
    await cluster.removeIngress('outside');
  });

  test('reports a Secret that rbac.yaml does not name instead of waiting for it', async () => {
    await cluster.createIngress('unnamed', buildSpec({ secretName: 'unnamed' }));
    await waitForCondition('unnamed', 'SecretsSynced', 'False NotPermitted');
    assert.equal(await cluster.readCondition('unnamed', 'Degraded'), 'True NotPermitted');
    const { conditions } = await cluster.readStatus('unnamed');
    assert.match(
      conditions.find((condition) => condition.type === 'Ready')?.message ?? '',
      /unnamed: .*rbac\.yaml/u,
    );
    await cluster.patchIngress('unnamed', { sourceSecretRef: { namespace: 'ingress', name: 'unnamed' } });
    await waitForCondition('unnamed', 'SecretsSynced', 'False SourceForbidden');
    await cluster.removeIngress('unnamed');
    await waitFor('its end', async () => !(await cluster.hasIngress('unnamed')));
  });

  test('the service account cannot read other Secrets or create other Leases', async () => {
    const { status: tokenStatus } = await callOrThrow(
      kube.call,
      'POST',
      '/api/v1/namespaces/colonnade/serviceaccounts/tls-rotator/token',
      { spec: {} },
    );
    const { token } = tokenStatus as { token: string };
    const fetchStatus = async (method: string, apiPath: string) =>
      (await kube.call(method, apiPath, { token })).status;
    assert.equal(await fetchStatus('GET', '/api/v1/secrets?fieldSelector=metadata.name%3Dingress-tls'), 200);
    assert.equal(await fetchStatus('GET', '/api/v1/secrets'), 403);
    assert.equal(await fetchStatus('GET', '/api/v1/secrets?fieldSelector=metadata.name%3Dother'), 403);
    assert.equal(await fetchStatus('GET', '/api/v1/namespaces/colonnade/secrets'), 403);
    assert.equal(await fetchStatus('DELETE', '/apis/tls.dropapp.ru/v1alpha1/ingresstlses/x'), 403);
    assert.equal(await fetchStatus('GET', '/api/v1/namespaces/default/configmaps'), 403);
  });

  test('a second replica writes nothing while the first leads, and takes over when it is gone', async () => {
    await using second = await startRotator(await writeRestrictedKubeconfig(kube, dir.path));
    await cluster.createIngress('handed', buildSpec({ namespaces: ['shop'] }));
    await waitForCondition('handed', 'Ready', 'True Rotated');
    assert.ok(!second.log().some((entry) => entry.msg === 'target written'));
    await rotator[Symbol.asyncDispose]();
    material = createMaterial();
    await cluster.setSecret('ingress', material);
    await waitUntilSynced('shop');
    // The Secret can become visible before its writer receives the response.
    await waitFor('its log', async () => second.log().some((entry) => entry.msg === 'target written'));
  });
});
