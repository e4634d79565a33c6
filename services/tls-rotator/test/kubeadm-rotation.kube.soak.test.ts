// Each test builds on the previous one.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { skipWithoutKubeadm } from '@colonnade/test-support/kubeadm/cluster';
import type { KubeadmNode } from '@colonnade/test-support/kubeadm/node';
import type { SourceSecretData } from '@colonnade/test-support/tls-rotator/control-plane';
import { waitFor } from '@colonnade/test-support/wait-for';
import {
  CA_PATH,
  type KubeadmPlane,
  logIn,
  readNodeFile,
  reportDowntime,
  startKubeadmPlane,
  WAIT_OPTIONS,
  waitUntilLoginsWork,
  waitUntilRotated,
} from './kubeadm-plane.ts';

const skip = await skipWithoutKubeadm();

describe('a single kubeadm node', { skip, timeout: 1_800_000 }, () => {
  let plane: KubeadmPlane;
  let node: KubeadmNode;
  let second: SourceSecretData;
  before(async () => {
    plane = await startKubeadmPlane();
    [node] = plane.kube.nodes;
  });
  after(() => plane?.[Symbol.asyncDispose]());

  /** Logs in while the issuer serves the first certificate, as an ingress that has not reloaded would. */
  async function logInUnderOldCa(): Promise<string> {
    const { kube, issuer, first } = plane;
    issuer.serve({ cert: first['tls.crt'], key: first['tls.key'] });
    const result = await logIn(kube, node, issuer.freshToken('ada'));
    issuer.serve({ cert: second['tls.crt'], key: second['tls.key'] });
    return result;
  }

  test('a rotation ends with logins under both CAs', async (t) => {
    second = plane.createMaterial('second');
    await reportDowntime(t, plane, async () => {
      await plane.setSource(second);
      await waitUntilRotated(plane, second);
    });
    assert.equal(await logInUnderOldCa(), 'oidc:ada');
    assert.match(await plane.tls('status'), /common +True.*exit 0/su);
  });

  test('dropping the old CA leaves only the new one trusted', async (t) => {
    await reportDowntime(t, plane, async () => {
      await plane.cluster.patchIngress('common', { apiServerOIDC: { dropOldCAAfterSeconds: 0 } });
      await waitFor(
        'the file',
        async () => (await readNodeFile(node, CA_PATH)) === second['ca.crt'],
        WAIT_OPTIONS,
      );
      await plane.cluster.waitForCondition('common', 'Ready', 'True Rotated');
      await waitUntilLoginsWork(plane);
    });
    assert.equal(await logInUnderOldCa(), 'status 401');
    await waitUntilLoginsWork(plane);
  });
});
