import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getCliPath } from '@colonnade/test-support/bundles';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { startKube } from '@colonnade/test-support/kube';
import { createTestCa } from '@colonnade/test-support/pki';
import { tempDir } from '@colonnade/test-support/temp';
import {
  applyManifests,
  createClusterAdmin,
  writeKubeconfig,
} from '@colonnade/test-support/tls-rotator/harness';
import { waitFor } from '@colonnade/test-support/wait-for';
import { startAsUser } from './start-as-user.ts';

test('start --kubeconfig warns of a cluster without the manifests, and rotates once they are applied', {
  skip: await skipWithoutKube(),
}, async () => {
  await using dir = await tempDir('start-rotator');
  await using kube = await startKube();
  const kubeconfig = await writeKubeconfig(dir.path, { ...kube, token: 'admin-token' });
  await using installation = await startAsUser(
    getCliPath(),
    dir.path,
    ['--empty', '--kubeconfig', kubeconfig],
    {
      ALLOWED_SOURCE_NAMESPACES: 'ingress',
    },
  );
  assert.match(
    installation.output,
    /^Running: .*, tls-rotator\.\nWarning: tls-rotator is not ready: .*crd\.yaml/mu,
  );

  await applyManifests(kube.call);
  const cluster = createClusterAdmin(kube.call);
  const ca = createTestCa(dir.path, 'ca');
  const { cert, key } = ca.issue('ingress');
  for (const name of ['ingress', 'shop']) await cluster.createNamespace(name);
  await cluster.createSecret('ingress', { 'tls.crt': cert, 'tls.key': key });
  const sourceSecretRef = { namespace: 'ingress', name: 'ingress-tls' };
  await cluster.createIngress('common', { sourceSecretRef, namespaces: ['shop'], createIfMissing: true });
  await waitFor('the rotation', () => installation.shell('colonnade tls status common'), {
    limitMs: 120_000,
    everyMs: 2000,
  });
  assert.equal((await cluster.readSecretData('shop'))?.['tls.crt'], cert);

  await cluster.setSecret('shop', { 'ca.crt': ca.cert });
  const nextCa = createTestCa(dir.path, 'next');
  const next = nextCa.issue('ingress');
  await cluster.setSecret('ingress', { 'tls.crt': next.cert, 'tls.key': next.key, 'ca.crt': nextCa.cert });
  await waitFor(
    'the warning',
    async () => /TargetCAOutdated: shop: /u.test(await installation.shell('colonnade tls status common')),
    { limitMs: 60_000, everyMs: 2000 },
  );
});
