import assert from 'node:assert/strict';
import { readFile, rename, rm, writeFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { waitFor } from '../wait-for.ts';
import { skipWithoutNodes } from './network.ts';
import { startNodes, type TestNode, type TestNodes } from './nodes.ts';
import type { Pod } from './static-pods.ts';

const MANIFEST = '/etc/kubernetes/manifests/kube-apiserver.yaml';
const PARKED_MANIFEST = '/etc/kubernetes/aside';
const WAIT_OPTIONS = { limitMs: 60_000, everyMs: 100 };
/** At this speed, no timer ends during a test. */
const FROZEN_SPEED = 0.001;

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
    await waitForListening(true);
  });
  after(() => plane?.[Symbol.asyncDispose]());

  const readListeners = () => node.exec('ss', '-Hltn', 'sport = :6443');
  const waitForListening = (expected: boolean) =>
    waitFor(
      `listening to be ${expected}`,
      async () => ((await readListeners()) !== '') === expected,
      WAIT_OPTIONS,
    );
  const findInLog = async (pattern: RegExp) =>
    [...(await readFile(node.file('kubelet.log'), 'utf8')).matchAll(pattern)].map(([, capture]) => capture);
  const listBackOffs = () => findInLog(/back-off (\d+)s/gu);
  const listStarts = () => findInLog(/started as \d+ from (\S+)/gu);
  const waitForStartFrom = (file: string) =>
    waitFor(`a start from ${file}`, async () => (await listStarts()).at(-1) === file, WAIT_OPTIONS);
  const move = (from: string, to: string) => rename(node.file(from), node.file(to));

  test("can bind the API server to the node's address", async () => {
    assert.ok((await readListeners()).includes(`${node.address}:6443`));
  });

  test('doubles its back-off, and remembers it until the manifest changes', async () => {
    await node.setFatalCa('some CA');
    await move(MANIFEST, PARKED_MANIFEST);
    await waitForListening(false);
    await move(PARKED_MANIFEST, MANIFEST);
    await waitFor('three crashes', async () => (await listBackOffs()).length >= 3, WAIT_OPTIONS);
    await node.setFatalCa(undefined);
    await waitForListening(true);
    const earlier = await listBackOffs();
    assert.deepEqual(earlier.slice(0, 3), ['10', '20', '40']);

    await node.setKubeletSpeed(FROZEN_SPEED);
    const pid = (await findInLog(/started as (\d+)/gu)).at(-1);
    await node.exec('sh', '-c', `kill ${pid}`);
    await waitFor('another crash', async () => (await listBackOffs()).length > earlier.length, WAIT_OPTIONS);
    assert.equal(Number((await listBackOffs()).at(-1)), Math.min(300, 2 * Number(earlier.at(-1))));

    const count = (await listStarts()).length;
    const pod = JSON.parse(await readFile(node.file(MANIFEST), 'utf8')) as Pod;
    await move(MANIFEST, PARKED_MANIFEST);
    await move(PARKED_MANIFEST, MANIFEST);
    // Events arrive in order, so the complaint about this file shows that the kubelet has seen the manifest return.
    await writeFile(node.file(`${MANIFEST}.marker`), '');
    await waitFor('the marker', async () => (await findInLog(/(marker)/gu)).length > 0, WAIT_OPTIONS);
    await rm(node.file(`${MANIFEST}.marker`));
    assert.equal((await listStarts()).length, count);

    const metadata = { ...pod.metadata, annotations: { changed: 'yes' } };
    await writeFile(node.file(PARKED_MANIFEST), JSON.stringify({ ...pod, metadata }));
    await move(PARKED_MANIFEST, MANIFEST);
    await waitForListening(true);
  });

  test('runs the file that was written last, but the backup after every scan', async () => {
    await node.setKubeletSpeed(FROZEN_SPEED);
    await node.exec('cp', MANIFEST, `${MANIFEST}.bak`);
    await waitForStartFrom('kube-apiserver.yaml.bak');
    await waitForListening(true);
    await move(MANIFEST, PARKED_MANIFEST);
    await waitForListening(false);
    await move(PARKED_MANIFEST, MANIFEST);
    await waitForStartFrom('kube-apiserver.yaml');
    await node.setKubeletSpeed();
    await waitForStartFrom('kube-apiserver.yaml.bak');
  });
});
