import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { skipWithoutKubeadm } from '@colonnade/test-support/kubeadm/cluster';
import type { KubeadmNode } from '@colonnade/test-support/kubeadm/node';
import { waitFor } from '@colonnade/test-support/wait-for';
import {
  type KubeadmPlane,
  MANIFEST_PATH,
  reportDowntime,
  startKubeadmPlane,
  WAIT_OPTIONS,
  waitUntilRotated,
} from './kubeadm-plane.ts';

const skip = await skipWithoutKubeadm();

describe('a single kubeadm node whose rotator dies', { skip, timeout: 1_800_000 }, () => {
  let plane: KubeadmPlane;
  let node: KubeadmNode;
  before(async () => {
    plane = await startKubeadmPlane();
    [node] = plane.kube.nodes;
  });
  after(() => plane?.[Symbol.asyncDispose]());

  /** Returns the pid, on the node, of the replica that holds the Lease. */
  async function findLeader(): Promise<string> {
    const holder = await plane.kube.shell(
      'kubectl -n colonnade get lease tls-rotator -o jsonpath={.spec.holderIdentity}',
    );
    const [pod] = holder.split('_');
    const pid = await node.sh(
      `for pid in $(pgrep -f '^node lib/tls-rotator'); do ! grep -qzx POD_NAME=${pod} /proc/$pid/environ || echo $pid; done`,
    );
    assert.match(pid, /^\d+\n$/u);
    return pid;
  }

  test('a leader that is killed while the manifest is away leaves a rotation that still finishes', async (t) => {
    const leader = await findLeader();
    const next = plane.createMaterial('second');
    await reportDowntime(t, plane, async () => {
      await plane.setSource(next);
      await waitFor('the manifest to be moved', () => !existsSync(node.file(MANIFEST_PATH)), {
        ...WAIT_OPTIONS,
        everyMs: 100,
      });
      await node.sh(`kill -KILL ${leader}`);
      await waitUntilRotated(plane, next);
    });
    assert.notEqual(await findLeader(), leader);
    assert.equal(existsSync(node.file('/etc/systemd/system/colonnade-tls-restore.service')), false);
  });
});
