// Each test builds on the previous one.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { skipWithoutKubeadm } from '@colonnade/test-support/kubeadm/cluster';
import { FATAL_CA } from '@colonnade/test-support/kubeadm/images';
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

describe('a CA that crashes the API server of a single kubeadm node', { skip, timeout: 1_800_000 }, () => {
  let plane: KubeadmPlane;
  let node: KubeadmNode;
  before(async () => {
    plane = await startKubeadmPlane();
    [node] = plane.kube.nodes;
  });
  after(() => plane?.[Symbol.asyncDispose]());

  let message = '';

  async function waitUntilRolledBack(): Promise<void> {
    await waitFor(
      'the new CA',
      async () => (await readNodeFile(node, CA_PATH)) !== plane.first['ca.crt'],
      WAIT_OPTIONS,
    );
    await waitFor(
      'the old CA',
      async () => (await readNodeFile(node, CA_PATH)) === plane.first['ca.crt'],
      WAIT_OPTIONS,
    );
    message = await waitUntilStopped(plane);
    assert.match(
      message,
      /^cp-1: start: .*keeps crashing\. The old CA was restored, and the API server is ready/u,
    );
    const log = /log in (\S+) on the node/u.exec(message)?.[1] ?? assert.fail(message);
    assert.match(await readNodeFile(node, log), /Error: cannot load/u);
    assert.equal((await plane.cluster.readSecretData('dex'))?.['tls.crt'], plane.first['tls.crt']);
    await waitUntilLoginsWork(plane);
  }

  test('is rolled back, and the message leads to the cause', async (t) => {
    await plane.setSource(plane.createMaterial(FATAL_CA));
    await reportDowntime(t, plane, waitUntilRolledBack);
  });

  test('is rolled back again after a retry', async (t) => {
    await followRemedy(plane, message);
    await reportDowntime(t, plane, waitUntilRolledBack);
  });

  test('does not hold up the next source', async (t) => {
    const next = plane.createMaterial('second');
    await plane.setSource(next);
    await reportDowntime(t, plane, () => waitUntilRotated(plane, next));
  });
});
