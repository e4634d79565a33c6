import assert from 'node:assert/strict';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { installFromConda } from '@colonnade/test-support/conda';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { startKube } from '@colonnade/test-support/kube';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { createRecoveryKey } from '@colonnade/test-support/protectors';
import { parseAllDocuments } from 'yaml';
import { checkout, createOperator } from './operator.ts';

type Manifest = {
  apiVersion: string;
  kind: string;
  metadata: { name: string; namespace?: string };
  spec?: object;
};

function buildResourceUrl({ apiVersion, kind, metadata }: Manifest): string {
  const group = apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`;
  const plural = `${kind.toLowerCase().replace(/y$/u, 'ie')}s`;
  const scope = metadata.namespace ? `/namespaces/${metadata.namespace}` : '';
  return `${group}${scope}/${plural}/${metadata.name}?fieldManager=test&fieldValidation=Strict`;
}

test('kube-apiserver accepts the kustomization with an operator’s overlay, an upgrade to it, and its pods under the "restricted" policy', {
  skip: (await skipWithoutKube()) || skipWithoutPrograms('age'),
}, async () => {
  await using operator = await createOperator();
  await using kube = await startKube();
  const tools = await installFromConda('deployTools');
  const overlay = await readFile(`${checkout}/test/deploy/overlay.yaml`, 'utf8');
  await mkdir(operator.resolvePath('overlay'));
  await writeFile(operator.resolvePath('overlay/kustomization.yaml'), overlay);
  const send = (manifest: Manifest) =>
    kube.call('PATCH', buildResourceUrl(manifest), {
      body: JSON.stringify(manifest),
      type: 'application/apply-patch+yaml',
    });
  const apply = async (manifest: Manifest) => {
    const { status, value } = await send(manifest);
    assert.ok(status < 300, `${manifest.kind} ${manifest.metadata.name}: ${inspect(value, { depth: 5 })}`);
  };
  const deploy = async (image: string, overrides: object = {}, options = '') => {
    await operator.writeConfig({
      kubernetes: 'pillars',
      url: 'https://pillars.example',
      image,
      scale_on_backlog: true,
      ...overrides,
    });
    const text = await operator.run(
      `colonnade deploy files out ${options} >/dev/null; ${tools}/kustomize build overlay`,
    );
    const manifests = parseAllDocuments(text).map((document) => document.toJS());
    for (const manifest of manifests) await apply(manifest);
    return manifests;
  };
  await deploy('colonnade:1');
  await operator.run('{ cat secrets/root-key; tr -d "\\n" <secrets/root-key | base64; } >key');
  const findKeyCopies = () => operator.run('grep -rlFf key out secrets | sort');
  assert.equal(await findKeyCopies(), 'out/secrets.yaml\nsecrets/root-key\n');
  await operator.assertRefused('colonnade deploy files out --delete-plain-key', /needs "root_key"/u);
  const recovery = [await createRecoveryKey(operator.resolvePath('recovery'))];
  const root_key = { recovery, wrap: 'age -r "$(age-keygen -y recovery)"', unwrap: 'never run' };
  const instances = { 'hook-runner': 2, 'pillar-merger': 20, events: 2 };
  const endpoint = { address: '198.51.100.1', allow: ['192.0.2.0/24'] };
  const outside = {
    bridge: { ...endpoint, type: 'NodePort', port: 30_380 },
    exchange: { ...endpoint, type: 'ExternalIP' },
  };
  const manifests = await deploy(
    'colonnade:2',
    { root_key, instances, exchange: true, outside },
    '--recovery-key recovery --delete-plain-key',
  );
  assert.equal(await findKeyCopies(), '');
  const findSpec = (kind: string, name: string) =>
    manifests.find((manifest) => manifest.kind === kind && manifest.metadata.name === name).spec;
  const { minReplicas, maxReplicas } = findSpec('HorizontalPodAutoscaler', 'pillar-merger');
  assert.deepEqual([minReplicas, maxReplicas], [20, 40]);
  const { replicas, template, volumeClaimTemplates } = findSpec('StatefulSet', 'hook-runner');
  assert.deepEqual(
    [replicas, template.spec.nodeSelector, volumeClaimTemplates[0].spec.storageClassName],
    [2, { pool: 'colonnade' }, 'fast-ssd'],
  );
  const merger = findSpec('Deployment', 'pillar-merger').template.spec;
  assert.deepEqual(
    [merger.nodeSelector.pool, merger.containers[0].resources.limits.memory],
    ['colonnade', '2Gi'],
  );

  const buildManifest = (kind: string, name: string) => ({
    apiVersion: 'v1',
    kind,
    metadata: { name, namespace: 'pillars' },
  });
  await apply(buildManifest('ServiceAccount', 'default'));
  const workloads = manifests.filter(({ spec }) => spec?.template ?? spec?.jobTemplate);
  assert.equal(workloads.length, 16);
  for (const { metadata, spec } of workloads) {
    const pod = (spec.jobTemplate?.spec ?? spec).template.spec;
    assert.deepEqual(
      [pod.nodeSelector?.pool, pod.tolerations?.[0].key],
      ['colonnade', 'dedicated'],
      metadata.name,
    );
    if (spec.volumeClaimTemplates)
      pod.volumes.push({ name: 'state', persistentVolumeClaim: { claimName: 'state' } });
    await apply({ ...buildManifest('Pod', metadata.name), spec: pod });
  }
  const asRoot = await send({
    ...buildManifest('Pod', 'root'),
    spec: { containers: [{ name: 'a', image: 'a' }] },
  });
  assert.equal(asRoot.status, 403, 'admission is on');

  const [metric] = /colonnade_\w+/u.exec(await operator.run('cat out/pillar-merger.yaml')) ?? [];
  assert.ok((await readFile(`${checkout}/docs/reference/metrics.md`, 'utf8')).includes(`\`${metric}\``));
});
