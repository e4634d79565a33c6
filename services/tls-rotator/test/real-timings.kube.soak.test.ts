import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { skipWithoutNodes } from '@colonnade/test-support/kube-nodes/network';
import { startControlPlane } from '@colonnade/test-support/tls-rotator/control-plane';
import { startRotator } from '@colonnade/test-support/tls-rotator/harness';
import { waitFor } from '@colonnade/test-support/wait-for';

describe('a rotation with the timings of a real cluster', {
  skip: (await skipWithoutKube()) || skipWithoutNodes(),
  timeout: 1_800_000,
}, () => {
  test('restarts every API server, one at a time, and each then trusts the new CA', async () => {
    await using plane = await startControlPlane({ graceSeconds: 30 });
    await using _rotator = await startRotator(plane.kubeconfig, {
      ...plane.env,
      NODE_POLL_MS: '1000',
      LEASE_MS: '15000',
    });
    const { nodes } = plane.plane;
    const next = plane.createMaterial('second');
    await plane.cluster.createIngress('common', plane.spec({ restart: {} }));
    await plane.cluster.setSecret('ingress', next);
    let maxDown = 0;
    const restartedNodes = new Set<string>();
    await waitFor(
      'the rotation',
      async () => {
        const readiness = await Promise.all(nodes.map((node) => plane.isReady(node)));
        maxDown = Math.max(maxDown, readiness.filter((ready) => !ready).length);
        for (const { name } of nodes.filter((_, index) => !readiness[index])) restartedNodes.add(name);
        const status = await plane.cluster.readStatus('common').catch(() => undefined);
        const ready = status?.conditions.find(({ type }) => type === 'Ready');
        const served = await plane.cluster.readSecretData('dex').catch(() => undefined);
        return ready?.status === 'True' && served?.['tls.crt'] === next['tls.crt'];
      },
      { limitMs: 1_200_000, everyMs: 500 },
    );
    assert.equal(maxDown, 1);
    assert.deepEqual(restartedNodes, new Set(nodes.map(({ name }) => name)));
    for (const node of nodes) {
      await waitFor(`${node.name} to take a token with a new key`, () => plane.acceptsFreshToken(node), {
        limitMs: 60_000,
        everyMs: 500,
      });
    }
  });
});
