import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { createSecureContext, createServer } from 'node:tls';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { type Kube, startKube } from '@colonnade/test-support/kube';
import { createKubectlShell, type KubectlShell } from '@colonnade/test-support/kubectl';
import { createTestCa, getFingerprint, type IssuedCertificate } from '@colonnade/test-support/pki';
import {
  type ClusterAdmin,
  callOrThrow,
  createClusterAdmin,
  type Json,
  startRotator,
  type TestRotator,
  writeRestrictedKubeconfig,
} from '@colonnade/test-support/tls-rotator/harness';
import { waitFor } from '@colonnade/test-support/wait-for';
import { createSourceKinds } from './source-kinds.ts';

const WAIT_OPTIONS = { limitMs: 60_000, everyMs: 100 };
const SPEC = { sourceSecretRef: { namespace: 'ingress', name: 'ingress-tls' }, createIfMissing: true };
const MANUAL = await readFile(new URL('../../../docs/automation/tls-rotation.md', import.meta.url), 'utf8');

/** Returns the manual's code blocks that follow a heading. */
function findCodeBlocks(heading: string): string[] {
  return [...MANUAL.slice(MANUAL.indexOf(heading)).matchAll(/```\w*\n(.*?)```/gsu)].map(
    ([, text = '']) => text,
  );
}

describe('tls-rotator from installation to removal, with kubectl and the manual', {
  skip: await skipWithoutKube(),
}, () => {
  const resources = new AsyncDisposableStack();
  let kube: Kube;
  let shell: KubectlShell;
  let cluster: ClusterAdmin;
  let rotator: TestRotator;
  before(async () => {
    kube = resources.use(await startKube());
    shell = await createKubectlShell(kube);
    cluster = createClusterAdmin(kube.call);
    await shell(findCodeBlocks('## A first rotation')[0] ?? 'false');
    await waitFor(
      'the CRD',
      () => callOrThrow(kube.call, 'GET', '/apis/tls.dropapp.ru/v1alpha1/ingresstlses'),
      WAIT_OPTIONS,
    );
    for (const name of ['ingress', 'shop', 'blog']) await cluster.createNamespace(name);
    rotator = resources.use(
      await startRotator(await writeRestrictedKubeconfig(kube, kube.dir), { LEASE_MS: '15000' }),
    );
    await cluster.createIngress('common', { ...SPEC, namespaces: ['shop'], deletionPolicy: 'Delete' });
  });
  after(() => resources.disposeAsync());

  const waitForDegraded = (reason: string, pattern?: RegExp) =>
    cluster.waitForCondition('common', 'Degraded', `True ${reason}`, pattern);
  const runRemedy = (message: string) =>
    shell(message.slice(message.lastIndexOf(': kubectl ') + 2), kube.dir);
  const waitUntilReady = () => cluster.waitForCondition('common', 'Ready', 'True Rotated');
  const label = (namespace: string, labels: Json) =>
    cluster.merge(`/api/v1/namespaces/${namespace}`, { metadata: { labels } });
  const waitForCertificate = (leaf: string) =>
    waitFor(
      'the certificate',
      async () => (await cluster.readSecretData('shop'))?.['tls.crt']?.startsWith(leaf),
      WAIT_OPTIONS,
    );
  const waitForTargets = (...expected: string[]) =>
    waitFor(
      'the targets',
      async () => {
        const { items } = await callOrThrow(kube.call, 'GET', '/api/v1/secrets');
        const namespaces = (items as { metadata: Json }[]).map(({ metadata }) => metadata.namespace);
        assert.deepEqual(namespaces.sort(), [...expected, 'ingress'].sort());
        return true;
      },
      WAIT_OPTIONS,
    );

  test('the manifests are admitted without a warning under the restricted Pod Security Standard', async () => {
    await label('colonnade', { 'pod-security.kubernetes.io/warn': 'restricted' });
    assert.match(
      await shell('kubectl apply -k infra/kubernetes/tls-rotator --warnings-as-errors'),
      /deployment.* created/u,
    );
  });

  test('the commands suggested by Degraded create and replace the source', async () => {
    const ca = createTestCa(kube.dir, 'first');
    const leaf = ca.issue('ingress');
    for (const [reason, key] of [
      ['SourceMissing', ca.key],
      ['SourceInvalid', leaf.key],
    ] as const) {
      for (const [name, text] of Object.entries({ 'tls.crt': leaf.cert, 'tls.key': key, 'ca.crt': ca.cert }))
        await writeFile(path.join(kube.dir, name), text);
      await runRemedy(await waitForDegraded(reason));
    }
    await waitForCertificate(leaf.cert);
  });

  test('ten kinds of source are written in a form that OpenSSL and Go can read', async (t) => {
    for (const [name, { texts, type, leaf }] of Object.entries(createSourceKinds(kube.dir)))
      await t.test(name, async () => {
        await cluster.remove(cluster.secretPath('ingress'));
        await cluster.createSecret('ingress', texts, { type });
        if (name === 'self-signed')
          await runRemedy(await waitForDegraded('SourceUnconfirmed', /is self-signed/u));
        await waitForCertificate(leaf);
        await waitUntilReady();
        const {
          'tls.crt': cert = '',
          'tls.key': key = '',
          ...others
        } = (await cluster.readSecretData('shop')) ?? {};
        assert.deepEqual(others, {});
        assert.equal(cert.split(/^-----BEGIN /mu).length, texts['tls.crt']?.split('-----BEGIN ').length);
        createSecureContext({ cert, key });
        await writeFile(path.join(kube.dir, 'tls.crt'), cert);
        await writeFile(path.join(kube.dir, 'tls.key'), key);
        await shell(
          'kubectl create secret tls read-by-go --cert tls.crt --key tls.key --dry-run=client',
          kube.dir,
        );
      });
  });

  const replaceSource = ({ cert, key }: IssuedCertificate) =>
    cluster.setSecret('ingress', { 'tls.crt': cert, 'tls.key': key });

  test('a certificate that drops a host is written only once it is confirmed', async () => {
    const before = await cluster.readSecretData('shop');
    const other = createTestCa(kube.dir, 'other').issue('wiki', { names: ['DNS:wiki.test'] });
    await replaceSource(other);
    const message = await waitForDegraded('SourceUnconfirmed', /does not name 127\.0\.0\.1, localhost,/u);
    await cluster.waitForCondition('common', 'Ready', 'False SourceUnconfirmed');
    assert.deepEqual(await cluster.readSecretData('shop'), before);
    await runRemedy(message);
    await waitForCertificate(other.cert);
    await waitUntilReady();
  });

  test('a certificate that is not valid yet is compared with the current one right away', async () => {
    const dates = { notBefore: '20980101000000Z', notAfter: '20991231000000Z' };
    const late = createTestCa(kube.dir, 'late').issue('blog', { names: ['DNS:blog.test'], ...dates });
    await replaceSource(late);
    await waitForDegraded(
      'SourceUnconfirmed',
      /does not name wiki\.test,.* is not this certificate's fingerprint/u,
    );
    assert.equal((await cluster.readStatus('common')).targets?.updated, 0);
    const printed = `$(openssl x509 -noout -fingerprint -sha256 -in ${late.certFile})`;
    await shell(`kubectl annotate ingresstls common "tls.dropapp.ru/confirm=${printed}" --overwrite`);
    await waitForDegraded(
      'SourceNotYetValid',
      /The current certificate expires before that, .* replace it: kubectl/u,
    );
  });

  test('a certificate that is not valid yet is written once it becomes valid', async () => {
    const notBefore = new Date(Date.now() + 4000).toISOString().replaceAll(/[-:T]|\.\d+/gu, '');
    const dates = { notBefore, notAfter: '20991231000000Z' };
    const early = createTestCa(kube.dir, 'fast').issue('wiki', { names: ['DNS:wiki.test'], ...dates });
    await replaceSource(early);
    await waitForCertificate(early.cert);
  });

  test('a namespace that becomes a target later keeps its other hosts until the source is confirmed', async () => {
    const blogCert = createTestCa(kube.dir, 'own').issue('blog', { names: ['DNS:blog.test'] });
    await cluster.createSecret('blog', { 'tls.crt': blogCert.cert, 'tls.key': blogCert.key });
    await cluster.patchIngress('common', { namespaces: ['blog', 'shop'] });
    const message = await waitForDegraded('SourceUnconfirmed', /^blog: .* does not name blog\.test,/u);
    await cluster.waitForCondition('common', 'Ready', 'False SourceUnconfirmed');
    assert.equal((await cluster.readSecretData('blog'))?.['tls.crt'], blogCert.cert);
    await runRemedy(message);
    await waitUntilReady();
    assert.deepEqual(await cluster.readSecretData('blog'), await cluster.readSecretData('shop'));
    await cluster.remove(cluster.secretPath('blog'));
  });

  test('exclusions and labels decide where the key goes', async () => {
    await shell(
      `kubectl patch ingresstls common --type=merge -p '${findCodeBlocks('## Choose namespaces')[0]}'`,
    );
    await waitForTargets('blog', 'colonnade', 'default', 'shop');
    for (const name of ['shop', 'kube-public']) await label(name, { tls: 'shared' });
    const matchExpressions = [{ key: 'stage', operator: 'NotIn', values: ['test'] }];
    await cluster.patchIngress('common', {
      namespaces: null,
      namespaceSelector: { matchLabels: { tls: 'shared' }, matchExpressions },
    });
    await waitForTargets('shop');
    await label('blog', { tls: 'shared' });
    await waitForTargets('blog', 'shop');
    await label('blog', { stage: 'test' });
    await waitForTargets('shop');
  });

  test('a host that still serves the old certificate is reported until it reloads', async () => {
    const old = createTestCa(kube.dir, 'old');
    let context = createSecureContext(old);
    await using server = createServer(
      { SNICallback: (name, done) => done(null, name === 'shop.test' ? context : undefined) },
      (socket) => socket.destroy(),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    await shell(
      "kubectl -n shop create ingress web --rule='shop.test/*=web:80,tls=ingress-tls' --rule='own.test/*=web:80,tls=own'",
    );
    await cluster.patchIngress('common', { verify: { port, graceSeconds: 1 } });
    await cluster.waitForCondition('common', 'Served', 'Unknown HostsUnreachable', /no address/u);
    const status = { loadBalancer: { ingress: [{ ip: '127.0.0.1' }] } };
    await cluster.merge('/apis/networking.k8s.io/v1/namespaces/shop/ingresses/web/status', { status });
    const message = await waitForDegraded(
      'OtherCertificate',
      new RegExp(`^shop.test at 127.0.0.1 .*${getFingerprint(old.cert)}`, 'u'),
    );
    const { 'tls.crt': mismatchedCert = '', 'tls.key': key } = (await cluster.readSecretData('shop')) ?? {};
    context = createSecureContext({ cert: mismatchedCert, key });
    await runRemedy(message);
    await cluster.waitForCondition('common', 'Served', 'False HostNotNamed', /^shop.test at 127.0.0.1 /u);
    const wildcardCert = old.issue('ingress', { names: ['DNS:*.test'] });
    const { cert } = wildcardCert;
    context = createSecureContext(wildcardCert);
    await replaceSource(wildcardCert);
    await cluster.waitForCondition('common', 'Served', 'True Served');
    const host = {
      namespace: 'shop',
      host: 'shop.test',
      address: '127.0.0.1',
      fingerprint: getFingerprint(cert),
    };
    assert.deepEqual((await cluster.readStatus('common')).served?.hosts, [host]);
    await cluster.patchIngress('common', { verify: { enabled: false } });
    await cluster.waitForCondition('common', 'Served', 'Unknown NotChecked');
  });

  test('a GitOps tool and the rotator each identify the other in a conflict', async () => {
    const apiPath = `${cluster.secretPath('shop')}?fieldManager=argocd-controller`;
    const secret = { apiVersion: 'v1', kind: 'Secret', data: { 'tls.crt': 'eA==' } };
    const apply = (extraQuery: string) =>
      callOrThrow(kube.call, 'PATCH', apiPath + extraQuery, secret, 'application/apply-patch+yaml');
    await assert.rejects(apply(''), /conflict with \\"colonnade-tls-rotator/u);
    for (let overwrites = 0; overwrites < 3; overwrites += 1) {
      await apply('&force=true');
      await waitForCertificate('-----BEGIN');
    }
    await apply('&force=true');
    await waitForDegraded(
      'TargetsNotEqual',
      /^shop: contested: argocd-controller keeps changing it; the next try is at 2/u,
    );
  });

  test('quota and admission policy errors each produce one Event, without revealing the key', async () => {
    const admission = '/apis/admissionregistration.k8s.io/v1/validatingadmissionpolic';
    const metadata = { name: 'owner' };
    const resourceRules = [
      { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['secrets'] },
    ];
    const validations = [
      {
        expression: "request.namespace != 'team-b'",
        messageExpression: "'needs an owner: ' + string(object.data['tls.key'])",
      },
    ];
    await callOrThrow(kube.call, 'POST', `${admission}ies`, {
      metadata,
      spec: { matchConstraints: { resourceRules }, validations },
    });
    await callOrThrow(kube.call, 'POST', `${admission}ybindings`, {
      metadata,
      spec: { policyName: 'owner', validationActions: ['Deny'] },
    });
    for (const name of ['team-a', 'team-b']) await cluster.createNamespace(name);
    const quotas = '/api/v1/namespaces/team-a/resourcequotas';
    const hard = { 'count/secrets': '0' };
    await callOrThrow(kube.call, 'POST', quotas, { metadata, spec: { hard } });
    await cluster.merge(`${quotas}/owner/status`, { status: { hard, used: hard } });
    for (const name of ['team-a', 'team-b']) {
      const dryRun = () =>
        kube.call('POST', `/api/v1/namespaces/${name}/secrets?dryRun=All`, { body: { metadata } });
      await waitFor('the refusal', async () => (await dryRun()).status >= 400, WAIT_OPTIONS);
      await label(name, { tls: 'shared' });
    }
    await cluster.waitForCondition(
      'common',
      'SecretsSynced',
      'False TargetsFailed',
      /^team-a: .*exceeded quota: owner/u,
    );
    const events = await cluster.waitForEvent(
      /^colonnade-tls-rotator Warning .*team-b: .*needs an owner: \*{7};/u,
    );
    assert.equal(events.length, 1);
    const message = await waitForDegraded('TargetsNotEqual', /exceeded quota/u);
    for (const apiPath of [`${quotas}/owner`, `${admission}ybindings/owner`]) await cluster.remove(apiPath);
    await runRemedy(message);
    await waitUntilReady();
  });

  test('a conflict names the older IngressTLS, and kubectl shows its count', async () => {
    await cluster.createIngress('younger', { ...SPEC, namespaces: ['shop', 'blog'] });
    await cluster.waitForCondition(
      'younger',
      'Ready',
      'False Conflict',
      /^shop: the older IngressTLS common /u,
    );
    assert.match(
      await shell('kubectl get ingresstls younger -o wide'),
      /FAILED +CONTESTED +CONFLICT .*\n.* 0 +0 +1 /u,
    );
    // Delete `younger` now, or it could take over a Secret once the older IngressTLS is deleted.
    await shell('kubectl delete ingresstls younger');
  });

  test('the uninstall steps leave only retained Secrets, even if the rotator was removed first', async () => {
    const [uninstall = 'false', release = 'false'] = findCodeBlocks('## Uninstall');
    await shell(uninstall.split('\n')[0] ?? 'false');
    await cluster.createIngress('left', { ...SPEC, namespaces: ['blog', 'kube-public'] });
    await cluster.waitForCondition('left', 'Ready', 'True Rotated');
    await rotator[Symbol.asyncDispose]();
    // No pillar-api runs here, so only the cluster's steps apply.
    await shell(release + uninstall.replaceAll(/^colonnade .*$/gmu, ''));
    assert.doesNotMatch(
      await shell(
        'kubectl get -A -o name crd,deploy,sa,lease,role,rolebinding,clusterrole,clusterrolebinding',
      ),
      /tls-rotator|ingresstls/u,
    );
    await waitForTargets('blog', 'kube-public');
  });

  test("the manual's commands find the copies of the key and remove one", async () => {
    assert.match(await shell(findCodeBlocks('## Choose namespaces')[1] ?? 'false'), /^blog +ingress-tls/mu);
    await waitForTargets('blog');
  });
});
