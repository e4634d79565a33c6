import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { parseAllDocuments } from 'yaml';
import { installFromConda } from '../support/conda.ts';
import { skipWithoutKube } from '../support/find-kube.ts';
import { startKube } from '../support/kube.ts';
import { makeRecoveryKey, skipWithoutPrograms } from '../support/protectors.ts';
import { checkout, createOperator } from './operator.ts';

type Manifest = {
  apiVersion: string;
  kind: string;
  metadata: { name: string; namespace?: string };
  spec?: object;
};

function urlOf({ apiVersion, kind, metadata }: Manifest): string {
  const group = apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`;
  const plural = `${kind.toLowerCase().replace(/y$/u, 'ie')}s`;
  const scope = metadata.namespace ? `/namespaces/${metadata.namespace}` : '';
  return `${group}${scope}/${plural}/${metadata.name}?fieldManager=test&fieldValidation=Strict`;
}

test('kube-apiserver takes the kustomization, an upgrade of it, and its pods under the policy "restricted"', {
  skip: (await skipWithoutKube()) || skipWithoutPrograms('age'),
}, async () => {
  await using operator = await createOperator();
  await using kube = await startKube();
  const tools = await installFromConda('deployTools');
  const send = (one: Manifest) =>
    kube.call('PATCH', urlOf(one), { body: JSON.stringify(one), type: 'application/apply-patch+yaml' });
  const apply = async (one: Manifest) => {
    const { status, value } = await send(one);
    assert.ok(status < 300, `${one.kind} ${one.metadata.name}: ${inspect(value, { depth: 5 })}`);
  };
  const deploy = async (image: string, more: object = {}, options = '') => {
    await operator.describe({
      kubernetes: 'pillars',
      url: 'https://pillars.example',
      image,
      scale_on_backlog: true,
      ...more,
    });
    const text = await operator.run(
      `colonnade deploy files out ${options} >/dev/null; ${tools}/kustomize build out`,
    );
    const manifests = parseAllDocuments(text).map((document) => document.toJS());
    for (const one of manifests) await apply(one);
    return manifests;
  };
  await deploy('colonnade:1');
  await operator.run('{ cat secrets/root-key; tr -d "\\n" <secrets/root-key | base64; } >key');
  const copies = () => operator.run('grep -rlFf key out secrets | sort');
  assert.equal(await copies(), 'out/secrets.yaml\nsecrets/root-key\n');
  await operator.refused('colonnade deploy files out --delete-plain-key', /needs "root_key"/u);
  const recovery = [await makeRecoveryKey(operator.at('recovery'))];
  const root_key = { recovery, wrap: 'age -r "$(age-keygen -y recovery)"', unwrap: 'never run' };
  const manifests = await deploy('colonnade:2', { root_key }, '--recovery-key recovery --delete-plain-key');
  assert.equal(await copies(), '');

  const named = (kind: string, name: string) => ({
    apiVersion: 'v1',
    kind,
    metadata: { name, namespace: 'pillars' },
  });
  await apply(named('ServiceAccount', 'default'));
  const workloads = manifests.filter(({ spec }) => spec?.template ?? spec?.jobTemplate);
  assert.equal(workloads.length, 11);
  for (const { metadata, spec } of workloads) {
    const pod = (spec.jobTemplate?.spec ?? spec).template.spec;
    if (spec.volumeClaimTemplates)
      pod.volumes.push({ name: 'state', persistentVolumeClaim: { claimName: 'state' } });
    await apply({ ...named('Pod', metadata.name), spec: pod });
  }
  const asRoot = await send({ ...named('Pod', 'root'), spec: { containers: [{ name: 'a', image: 'a' }] } });
  assert.equal(asRoot.status, 403, 'admission is on');

  const [metric] = /colonnade_\w+/u.exec(await operator.run('cat out/pillar-merger.yaml')) ?? [];
  assert.ok((await readFile(`${checkout}/docs/reference/metrics.md`, 'utf8')).includes(`\`${metric}\``));
});
