import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { skipWithoutKubeadm } from '@colonnade/test-support/kubeadm/cluster';
import type { KubeadmNode } from '@colonnade/test-support/kubeadm/node';
import { waitFor } from '@colonnade/test-support/wait-for';
import {
  CA_PATH,
  followRemedy,
  type KubeadmPlane,
  readNodeFile,
  reportDowntime,
  startKubeadmPlane,
  WAIT_OPTIONS,
  waitUntilLoginsWork,
  waitUntilRotated,
  waitUntilStopped,
} from './kubeadm-plane.ts';

const skip = await skipWithoutKubeadm();

describe('faults on a single kubeadm node', { skip, timeout: 1_800_000 }, () => {
  let plane: KubeadmPlane;
  let node: KubeadmNode;
  before(async () => {
    plane = await startKubeadmPlane();
    [node] = plane.kube.nodes;
  });
  after(() => plane?.[Symbol.asyncDispose]());

  test('a stopped kubelet stops the rollout with a true message, whose remedy resumes it', async (t) => {
    // The kubelet gives the API server 30 seconds to exit.
    await plane.cluster.patchIngress('common', { apiServerOIDC: { restart: { stopTimeoutSeconds: 45 } } });
    const running = await node.sh('pgrep -x kube-apiserver');
    const next = plane.createMaterial('second');
    await node.sh('systemctl stop kubelet');
    const message = await reportDowntime(t, plane, async () => {
      await plane.setSource(next);
      return await waitUntilStopped(plane);
    });
    assert.match(message, /^cp-1: stop: .*The old CA was restored.*systemctl status kubelet/u);
    assert.equal(await readNodeFile(node, CA_PATH), plane.first['ca.crt']);
    assert.equal(await node.sh('pgrep -x kube-apiserver'), running);
    assert.equal((await plane.cluster.readSecretData('dex'))?.['tls.crt'], plane.first['tls.crt']);
    await waitUntilLoginsWork(plane);

    await reportDowntime(t, plane, async () => {
      await node.sh('systemctl start kubelet');
      await followRemedy(plane, message);
      await waitUntilRotated(plane, next);
    });
  });

  test('an API server that fails with both CAs is reported without the API, and a retry resumes the rollout', async (t) => {
    await plane.cluster.patchIngress('common', { apiServerOIDC: { restart: { readyTimeoutSeconds: 90 } } });
    // After the last restart, the rotator's watches reconnect one by one, so it could see the source before the spec.
    await plane.cluster.waitForCondition('common', 'Ready', 'True Rotated');
    const trusted = await readNodeFile(node, CA_PATH);
    const next = plane.createMaterial('third');
    await node.sh('mv /etc/kubernetes/pki/sa.pub /etc/kubernetes');
    await reportDowntime(t, plane, async () => {
      await plane.setSource(next);
      const findReport = () =>
        node.sh(`grep -h 'rollout stopped' /var/log/pods/*/tls-rotator/*.log | grep 'even with'`);
      const report = await waitFor('the log line', findReport, { ...WAIT_OPTIONS, everyMs: 5000 });
      assert.match(report, /even with the old CA.*The old CA was restored.*\/var\/log\/pods/u);
      assert.equal(await readNodeFile(node, CA_PATH), trusted);
      assert.match(await plane.tls('status'), /may be out of date.*exit 8/su);

      await node.sh('mv /etc/kubernetes/sa.pub /etc/kubernetes/pki');
      const message = await waitUntilStopped(plane);
      assert.match(message, /^cp-1: start: .*The old CA was restored/u);
      await followRemedy(plane, message);
      await waitUntilRotated(plane, next);
    });
  });
});
