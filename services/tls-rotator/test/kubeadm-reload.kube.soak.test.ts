import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { skipWithoutKubeadm } from '@colonnade/test-support/kubeadm/cluster';
import type { KubeadmNode } from '@colonnade/test-support/kubeadm/node';
import {
  type KubeadmPlane,
  MANIFEST_PATH,
  readNodeFile,
  reportDowntime,
  startKubeadmPlane,
  waitUntilRotated,
} from './kubeadm-plane.ts';

const skip = await skipWithoutKubeadm();

describe('a kubeadm node that reloads its authentication configuration', { skip, timeout: 1_800_000 }, () => {
  let plane: KubeadmPlane;
  let node: KubeadmNode;
  before(async () => {
    plane = await startKubeadmPlane({ reload: true });
    [node] = plane.kube.nodes;
  });
  after(() => plane?.[Symbol.asyncDispose]());

  test('a reload ends with working logins, and restarts nothing', async (t) => {
    const running = await node.sh('pgrep -x kube-apiserver');
    const manifest = await readNodeFile(node, MANIFEST_PATH);
    const next = plane.createMaterial('second');
    await reportDowntime(t, plane, async () => {
      await plane.setSource(next);
      await waitUntilRotated(plane, next);
    });
    assert.equal(await node.sh('pgrep -x kube-apiserver'), running);
    assert.equal(await readNodeFile(node, MANIFEST_PATH), manifest);
  });
});
