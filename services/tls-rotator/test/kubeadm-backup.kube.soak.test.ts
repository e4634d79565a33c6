import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { skipWithoutKubeadm } from '@colonnade/test-support/kubeadm/cluster';
import type { KubeadmNode } from '@colonnade/test-support/kubeadm/node';
import { waitFor } from '@colonnade/test-support/wait-for';
import {
  CA_PATH,
  followRemedy,
  type KubeadmPlane,
  MANIFEST_PATH,
  readNodeFile,
  reportDowntime,
  startKubeadmPlane,
  WAIT_OPTIONS,
  waitUntilLoginsWork,
  waitUntilRotated,
  waitUntilStopped,
} from './kubeadm-plane.ts';

const skip = await skipWithoutKubeadm();

describe('a single kubeadm node with a backup in its manifests folder', { skip, timeout: 1_800_000 }, () => {
  let plane: KubeadmPlane;
  let node: KubeadmNode;
  before(async () => {
    plane = await startKubeadmPlane();
    [node] = plane.kube.nodes;
  });
  after(() => plane?.[Symbol.asyncDispose]());

  const BACKUP = `${MANIFEST_PATH}.bak`;

  async function waitUntilRunningWith(caFile: string): Promise<void> {
    const isRunning = async () =>
      (await node.sh('pgrep -ax kube-apiserver')).includes(`--oidc-ca-file=${caFile}`);
    await waitFor(`an API server that reads ${caFile}`, isRunning, WAIT_OPTIONS);
    await waitUntilLoginsWork(plane);
  }

  test('is refused by the name of that file, until the file is gone', async (t) => {
    const otherCaPath = '/etc/kubernetes/pki/other-ca.crt';
    const next = plane.createMaterial('second');
    await node.sh(
      `cp ${CA_PATH} ${otherCaPath}; sed s,${CA_PATH},${otherCaPath}, ${MANIFEST_PATH} >${BACKUP}`,
    );
    await waitUntilRunningWith(otherCaPath);
    const message = await reportDowntime(t, plane, async () => {
      await plane.setSource(next);
      return await waitUntilStopped(plane);
    });
    const refusal = `${BACKUP} defines the same pod`;
    assert.match(message, new RegExp(`^cp-1: look: ${refusal}.*The CA on the node was not changed`, 'u'));
    assert.match(await plane.tls('plan common'), new RegExp(`${refusal}.*exit 8`, 'su'));
    assert.equal(await readNodeFile(node, CA_PATH), plane.first['ca.crt']);
    assert.equal((await plane.cluster.readSecretData('dex'))?.['tls.crt'], plane.first['tls.crt']);
    await waitUntilLoginsWork(plane);

    await reportDowntime(t, plane, async () => {
      await node.sh(`mv ${BACKUP} /etc/kubernetes`);
      await waitUntilRunningWith(CA_PATH);
      await followRemedy(plane, message);
      await waitUntilRotated(plane, next);
    });
  });
});
