import assert from 'node:assert/strict';
import { after, before, describe, type TestContext, test } from 'node:test';
import { skipWithoutKubeadm } from '@colonnade/test-support/kubeadm/cluster';
import { FATAL_CA } from '@colonnade/test-support/kubeadm/images';
import {
  type KubeadmPlane,
  logIn,
  probeDuring,
  reportDowntime,
  startKubeadmPlane,
  waitUntilDelivered,
  waitUntilLoginsWork,
  waitUntilRotated,
  waitUntilStopped,
} from './kubeadm-plane.ts';

const skip = await skipWithoutKubeadm();

describe('two kubeadm nodes', { skip, timeout: 1_800_000 }, () => {
  let plane: KubeadmPlane;
  before(async () => {
    plane = await startKubeadmPlane({ count: 2 });
  });
  after(() => plane?.[Symbol.asyncDispose]());

  /**
   * Logs in throughout a scenario, like a client that tries the second API server if the first one fails.
   * @returns the nodes on which a login failed
   */
  async function keepLoggingIn(t: TestContext, scenario: () => Promise<void>): Promise<string[]> {
    const { kube, issuer } = plane;
    const rounds: string[][] = [];
    await probeDuring(reportDowntime(t, plane, scenario), async () => {
      const token = issuer.freshToken('ada');
      rounds.push(await Promise.all(kube.nodes.map((node) => logIn(kube, node, token))));
    });
    t.diagnostic(`${rounds.length} logins`);
    assert.deepEqual(
      rounds.filter((results) => !results.includes('oidc:ada')),
      [],
    );
    return kube.nodes
      .filter((_, i) => rounds.some((results) => results[i] !== 'oidc:ada'))
      .map(({ name }) => name);
  }

  test('a client that uses both can log in throughout a rotation', async (t) => {
    const next = plane.createMaterial('second');
    const interrupted = await keepLoggingIn(t, async () => {
      await plane.setSource(next);
      await waitUntilDelivered(plane, next);
    });
    assert.deepEqual(interrupted, ['cp-1', 'cp-2']);
    await waitUntilRotated(plane, next);
  });

  test('a CA that crashes the first API server never reaches the second', async (t) => {
    const interrupted = await keepLoggingIn(t, async () => {
      await plane.setSource(plane.createMaterial(FATAL_CA));
      assert.match(
        await waitUntilStopped(plane),
        /^cp-1: start: .*The old CA was restored, and the API server is ready/u,
      );
    });
    assert.deepEqual(interrupted, ['cp-1']);
    await waitUntilLoginsWork(plane);
  });
});
