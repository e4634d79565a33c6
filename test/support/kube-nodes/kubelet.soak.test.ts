import assert from 'node:assert/strict';
import { readFile, rename, rm, writeFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { waitFor } from '../wait-for.ts';
import { skipWithoutNodes } from './network.ts';
import { startNodes, type TestNode, type TestNodes } from './nodes.ts';
import type { Pod } from './static-pods.ts';

const MANIFEST = '/etc/kubernetes/manifests/kube-apiserver.yaml';
const ASIDE = '/etc/kubernetes/aside';
const LIMIT = { limitMs: 60_000, everyMs: 100 };
/** At this speed, no timer ends during a test. */
const FROZEN = 0.001;

describe('the stand-in kubelet', { skip: skipWithoutNodes(), timeout: 300_000 }, () => {
  let plane: TestNodes;
  let node: TestNode;
  before(async () => {
    plane = await startNodes({
      count: 1,
      standIn: true,
      bindToNode: true,
      pki: { 'ca.crt': 'some CA' },
      flags: () => ['--oidc-ca-file=/etc/kubernetes/pki/ca.crt'],
    });
    [node] = plane.nodes as [TestNode];
    await untilListening(true);
  });
  after(() => plane?.[Symbol.asyncDispose]());

  const listeners = () => node.exec('ss', '-Hltn', 'sport = :6443');
  const untilListening = (expected: boolean) =>
    waitFor(`listening to be ${expected}`, async () => ((await listeners()) !== '') === expected, LIMIT);
  const logged = async (pattern: RegExp) =>
    [...(await readFile(node.file('kubelet.log'), 'utf8')).matchAll(pattern)].map(([, found]) => found);
  const backOffs = () => logged(/back-off (\d+)s/gu);
  const starts = () => logged(/started as \d+ from (\S+)/gu);
  const untilStartedFrom = (file: string) =>
    waitFor(`a start from ${file}`, async () => (await starts()).at(-1) === file, LIMIT);
  const move = (from: string, to: string) => rename(node.file(from), node.file(to));

  test("can bind the API server to the node's address", async () => {
    assert.ok((await listeners()).includes(`${node.address}:6443`));
  });

  test('doubles its back-off, and remembers it until the manifest changes', async () => {
    await node.crashUnder('some CA');
    await move(MANIFEST, ASIDE);
    await untilListening(false);
    await move(ASIDE, MANIFEST);
    await waitFor('three crashes', async () => (await backOffs()).length >= 3, LIMIT);
    await node.crashUnder(undefined);
    await untilListening(true);
    const earlier = await backOffs();
    assert.deepEqual(earlier.slice(0, 3), ['10', '20', '40']);

    await node.setKubeletSpeed(FROZEN);
    const pid = (await logged(/started as (\d+)/gu)).at(-1);
    await node.exec('sh', '-c', `kill ${pid}`);
    await waitFor('another crash', async () => (await backOffs()).length > earlier.length, LIMIT);
    assert.equal(Number((await backOffs()).at(-1)), Math.min(300, 2 * Number(earlier.at(-1))));

    const count = (await starts()).length;
    const pod = JSON.parse(await readFile(node.file(MANIFEST), 'utf8')) as Pod;
    await move(MANIFEST, ASIDE);
    await move(ASIDE, MANIFEST);
    // Events arrive in order, so the complaint about this file shows that the kubelet has seen the manifest return.
    await writeFile(node.file(`${MANIFEST}.marker`), '');
    await waitFor('the marker', async () => (await logged(/(marker)/gu)).length > 0, LIMIT);
    await rm(node.file(`${MANIFEST}.marker`));
    assert.equal((await starts()).length, count);

    const metadata = { ...pod.metadata, annotations: { changed: 'yes' } };
    await writeFile(node.file(ASIDE), JSON.stringify({ ...pod, metadata }));
    await move(ASIDE, MANIFEST);
    await untilListening(true);
  });

  test('runs the file that was written last, but the backup after every scan', async () => {
    await node.setKubeletSpeed(FROZEN);
    await node.exec('cp', MANIFEST, `${MANIFEST}.bak`);
    await untilStartedFrom('kube-apiserver.yaml.bak');
    await untilListening(true);
    await move(MANIFEST, ASIDE);
    await untilListening(false);
    await move(ASIDE, MANIFEST);
    await untilStartedFrom('kube-apiserver.yaml');
    await node.setKubeletSpeed();
    await untilStartedFrom('kube-apiserver.yaml.bak');
  });
});
