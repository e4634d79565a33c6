import assert from 'node:assert/strict';
import { copyFile, readFile, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { skipWithoutNodes } from '@colonnade/test-support/kube-nodes/network';
import { PLAIN_USER } from '@colonnade/test-support/kube-nodes/node-files';
import type { TestNode } from '@colonnade/test-support/kube-nodes/nodes';
import { runTool } from '@colonnade/test-support/pki';
import { soakTest } from '@colonnade/test-support/soak-test';
import {
  type ControlPlane,
  type SourceSecretData,
  startControlPlane,
  waitUntilRotated,
} from '@colonnade/test-support/tls-rotator/control-plane';
import { type Json, startRotator, type TestRotator } from '@colonnade/test-support/tls-rotator/harness';
import { waitFor } from '@colonnade/test-support/wait-for';
import { ingressTlsPath } from '../src/kube/client.ts';

const WAIT_OPTIONS = { limitMs: 200_000, everyMs: 400 };
const CA = '/etc/kubernetes/pki/ingress-ca.crt';
const MANIFEST = '/etc/kubernetes/manifests/kube-apiserver.yaml';

describe('failures on nodes', {
  skip: (await skipWithoutKube()) || skipWithoutNodes(),
  timeout: 1_200_000,
}, () => {
  let plane: ControlPlane;
  let rotator: TestRotator;
  let node1: TestNode;
  let node2: TestNode;
  before(async () => {
    plane = await startControlPlane({ count: 2, standIn: true, bindToNode: true });
    [node1, node2] = plane.plane.nodes as [TestNode, TestNode];
    rotator = await startRotator(plane.kubeconfig, plane.env);
  });
  after(async () => {
    await rotator?.[Symbol.asyncDispose]();
    await plane?.[Symbol.asyncDispose]();
  });

  const waitForCondition = (type: string, expected: string, message: RegExp) =>
    waitFor(
      `${type} ${expected} ${message}`,
      async () => {
        const { conditions, nodes } = await plane.cluster.readStatus('common');
        const condition = conditions.find((candidate) => candidate.type === type);
        if ((await plane.cluster.readCondition('common', type)) === 'not seen')
          throw new Error('not seen yet');
        const text = `${condition?.message} ${nodes?.map((node) => node.message).join(' ')}`;
        if (`${condition?.status} ${condition?.reason}` === expected && message.test(text)) return true;
        throw new Error(JSON.stringify({ found: condition, nodes }));
      },
      WAIT_OPTIONS,
    );
  const waitUntilReady = () => waitForCondition('Ready', 'True Rotated', /./u);
  const readPids = async (node: TestNode) => (await node.exec('pgrep', '-x', 'kube-apiserver')).trim();
  const retry = (reason: string) =>
    plane.cluster.annotateIngress('common', { 'tls.dropapp.ru/retry': reason });
  const setHosts = (text: string) =>
    plane.cluster.setSecret('colonnade', { known_hosts: text }, 'tls-rotator-known-hosts');
  /** Returns once the API server is running with the new manifest. */
  const replaceManifest = async (node: TestNode, text: string, file = MANIFEST) => {
    const before = await readPids(node);
    await writeFile(node.file('/etc/kubernetes/draft'), text);
    await rename(node.file('/etc/kubernetes/draft'), node.file(file));
    await waitFor(
      'another process',
      async () => (await readPids(node)) !== before && plane.isReady(node),
      WAIT_OPTIONS,
    );
  };

  test('refuses to talk to a node whose host key is unpinned, changed or revoked', async () => {
    const validHosts = plane.plane.knownHosts;
    const before = await Promise.all([readPids(node1), readPids(node2)]);
    await setHosts(`elsewhere ${node1.hostKeys[0]}\n`);
    await plane.cluster.createIngress('common', plane.spec());
    await waitForCondition(
      'APIServersRotated',
      'False RollingOut',
      /no host key of 10\..* is pinned.*ssh-keyscan 10\./u,
    );
    const swapped = validHosts
      .replaceAll(node1.address, '@')
      .replaceAll(node2.address, node1.address)
      .replaceAll('@', node2.address);
    for (const [text, message] of [
      [swapped, /host key of .* is not the pinned one/u],
      [
        `@revoked * ${node1.hostKeys[0]}\n@revoked * ${node2.hostKeys[0]}\n${validHosts}`,
        /host key of .* is revoked/u,
      ],
      [
        `@cert-authority * ${node1.hostKeys[0]}\n`,
        /host certificate of .* is refused: .*no matching host key type/u,
      ],
    ] as const) {
      await setHosts(text);
      await retry(String(message));
      await waitForCondition('APIServersRotated', 'False RollingOut', message);
    }
    const hashed = path.join(plane.plane.dir, 'hashed');
    await writeFile(hashed, validHosts.replaceAll(/^.* (ssh-ed25519|ssh-rsa) .*\n/gmu, ''));
    runTool('ssh-keygen', '-q', '-H', '-f', hashed);
    await setHosts(await readFile(hashed, 'utf8'));
    await retry('hashed, and of one type only');
    await waitUntilReady();
    assert.deepEqual(await Promise.all([readPids(node1), readPids(node2)]), before);
  });

  soakTest('reports a rejected key, and accepts every key format and a sudo user', async () => {
    const setSshKey = (text: string) =>
      plane.cluster.setSecret('colonnade', { 'ssh-privatekey': text }, 'tls-rotator-ssh');
    const otherKeyFile = path.join(plane.plane.dir, 'other');
    runTool('ssh-keygen', '-q', '-t', 'rsa', '-m', 'PEM', '-N', '', '-f', otherKeyFile);
    await setSshKey(await readFile(otherKeyFile, 'utf8'));
    await retry('another key');
    await waitForCondition('APIServersRotated', 'False RollingOut', /does not accept the key for root/u);
    await setSshKey('not a key');
    await retry('no key');
    await waitForCondition('APIServersRotated', 'False RollingOut', /SSH key cannot be read/u);
    const pkcs8 = runTool('openssl', 'genpkey', '-algorithm', 'ed25519');
    const pkcs8File = path.join(plane.plane.dir, 'pkcs8');
    await writeFile(pkcs8File, pkcs8, { mode: 0o600 });
    for (const [name, text] of [
      ['PEM', await readFile(otherKeyFile, 'utf8')],
      ['PKCS#8', pkcs8],
    ] as const) {
      const { normalizeSshKey } = await import('../src/ssh/connection.ts');
      const { default: ssh2 } = await import('ssh2');
      const parsed = ssh2.utils.parseKey(normalizeSshKey(text));
      assert.ok(!(parsed instanceof Error), name);
      const line = `${parsed.type} ${parsed.getPublicSSH().toString('base64')}\n`;
      for (const node of [node1, node2]) await writeFile(node.file('etc/ssh/authorized_keys'), line);
      await setSshKey(text);
      await plane.cluster.patchIngress('common', {
        apiServerOIDC: { ssh: { user: name === 'PEM' ? 'root' : PLAIN_USER } },
      });
      await retry(name);
      await waitUntilReady();
    }
  });

  soakTest('starts no node while another API server is down, and rotates all once it is back', async () => {
    const before = await readPids(node1);
    await node2.exec('mv', MANIFEST, '/etc/kubernetes/aside');
    await waitFor('it to be down', async () => !(await plane.isReady(node2)), WAIT_OPTIONS);
    const next = plane.createMaterial('second');
    await plane.cluster.setSecret('ingress', next);
    await waitForCondition('APIServersRotated', 'False RollingOut', /waiting for the API server of node-2/u);
    assert.equal(await readPids(node1), before);
    assert.equal(await plane.readNodeCa(node1), plane.first['ca.crt']);
    assert.equal(
      (await plane.cluster.readSecretData('shop'))?.['tls.crt'],
      plane.first['tls.crt'],
      'Secrets wait too',
    );
    await node2.exec('mv', '/etc/kubernetes/aside', MANIFEST);
    await waitUntilReady();
    assert.notEqual(await readPids(node1), before);
    for (const node of [node1, node2])
      assert.ok((await plane.readNodeCa(node)).includes(next['ca.crt'].trim()));
  });

  soakTest('stops the rollout at a read-only folder, and resumes on retry', async () => {
    const before = await Promise.all([readPids(node1), readPids(node2)]);
    await node1.exec('mount', '--bind', '-o', 'ro', '/etc/kubernetes/pki', '/etc/kubernetes/pki');
    await plane.cluster.setSecret('ingress', plane.createMaterial('third'));
    await waitForCondition('Degraded', 'True RolloutStopped', /node-1: write: .*[Rr]ead-only/u);
    assert.deepEqual(await Promise.all([readPids(node1), readPids(node2)]), before);
    await node1.exec('umount', '--lazy', '/etc/kubernetes/pki');
    await retry('writable again');
    await waitUntilReady();
    assert.notEqual(await readPids(node2), before[1]);
  });

  const setRestart = (restart: Json) => plane.cluster.patchIngress('common', { apiServerOIDC: { restart } });
  const waitUntilStopped = (message: RegExp) => waitForCondition('Degraded', 'True RolloutStopped', message);
  const isTrusting = async (node: TestNode, { 'ca.crt': ca }: SourceSecretData) =>
    String(await plane.fetchFromNode(node, '/loaded-ca')).includes(ca.trim());
  const useBackup = async (node: TestNode) => {
    const text = await readFile(node.file(MANIFEST), 'utf8');
    await copyFile(node.file(CA), node.file(`${CA}.other`));
    await replaceManifest(node, text.replace(CA, `${CA}.other`), `${MANIFEST}.bak`);
  };

  test('shows a paused node as waiting, and refuses one where a backup defines the same pod', async () => {
    await plane.cluster.patchIngress('common', { paused: true });
    await waitForCondition('Ready', 'False Paused', /^/u);
    const ca = await plane.readNodeCa(node1);
    const served = await plane.cluster.readSecretData('shop');
    const next = plane.createMaterial('with a backup');
    await plane.cluster.setSecret('ingress', next);
    await waitForCondition('APIServersRotated', 'False RollingOut', /cannot start right now/u);
    const [row] = (await plane.cluster.readStatus('common')).nodes ?? [];
    await useBackup(node1);
    await plane.cluster.patchIngress('common', { paused: false });
    await waitUntilStopped(
      /node-1: look: \S+\/kube-apiserver\.yaml\.bak defines the same pod.* was not changed/u,
    );
    assert.equal(row?.phase, 'Waiting');
    assert.deepEqual(
      [await plane.readNodeCa(node1), await plane.cluster.readSecretData('shop')],
      [ca, served],
    );
    await rename(node1.file(`${MANIFEST}.bak`), node1.file('/etc/kubernetes/manifests/.backup'));
    await retry('the backup is hidden');
    await waitUntilRotated(plane, next);
    assert.ok(await isTrusting(node1, next));
  });

  soakTest('is not ready while the running API server reads another file', async () => {
    await useBackup(node1);
    await retry('look again');
    await waitUntilStopped(/kube-apiserver\.yaml\.bak defines the same pod/u);
    await rm(node1.file(`${MANIFEST}.bak`));
    await retry('the backup is gone');
    await waitUntilReady();
    assert.doesNotMatch(await node1.exec('pgrep', '-ax', 'kube-apiserver'), /\.other/u);
  });

  soakTest('only warns about a backup on a node that needs no change', async () => {
    // The manifest wins over a file whose name sorts before it.
    const copy = '/etc/kubernetes/manifests/copy.yaml';
    await copyFile(node1.file(MANIFEST), node1.file(copy));
    await retry('a copy');
    await waitForCondition('Ready', 'True Rotated', /copy\.yaml defines the same pod/u);
    await rm(node1.file(copy));
  });

  test('rolls back a crash loop without waiting for the timeout or the back-off, and touches no other node', async () => {
    const next = plane.createMaterial('fourth');
    const before = await readPids(node2);
    const manifest = await readFile(node1.file(MANIFEST), 'utf8');
    // Starts would be the wrong thing to count, because an earlier test may have left the kubelet restarting the pod.
    const countCrashes = async () =>
      (await readFile(node1.file('kubelet.log'), 'utf8')).split('ended with 1\n').length;
    const earlier = await countCrashes();
    await node1.setFatalCa(next['ca.crt']);
    await setRestart({ readyTimeoutSeconds: 1800 });
    await plane.cluster.setSecret('ingress', next);
    await waitFor('three crashes', async () => (await countCrashes()) >= earlier + 3, {
      ...WAIT_OPTIONS,
      everyMs: 50,
    });
    await node1.setKubeletSpeed(0.001);
    const log = '/etc/kubernetes/colonnade-tls/failed-start.log';
    await waitUntilStopped(
      new RegExp(`node-1: start: the API server keeps crashing. The old CA was restored.* ${log}`, 'u'),
    );
    assert.match(await readFile(node1.file(log), 'utf8'), /this CA is fatal/u);
    assert.deepEqual([await isTrusting(node1, next), await readPids(node2)], [false, before]);
    assert.equal((await plane.cluster.readStatus('common')).nodes?.[0]?.phase, 'RolledBack');
    const annotation = /"annotations": \{"tls.dropapp.ru\/rolled-back-at": "[^"]+"\}, /u;
    assert.equal((await readFile(node1.file(MANIFEST), 'utf8')).replace(annotation, ''), manifest);
    assert.ok(rotator.log().some(({ msg, step }) => msg === 'rollout stopped' && step === 'start'));

    // If the status misses the failure, the node still remembers it.
    const running = await readPids(node1);
    await rotator[Symbol.asyncDispose]();
    await plane.cluster.merge(ingressTlsPath('common', 'status'), { status: { stopped: null } });
    rotator = await startRotator(plane.kubeconfig, plane.env);
    await waitFor(
      'the same stop',
      async () => (await plane.cluster.readStatus('common')).stopped,
      WAIT_OPTIONS,
    );
    assert.equal(await readPids(node1), running);

    await node1.setKubeletSpeed();
    await node1.setFatalCa(undefined);
    await retry('fixed');
    await waitUntilRotated(plane, next);
  });

  soakTest('resumes after the kubelet was down', async () => {
    const before = await readPids(node1);
    const ca = await plane.readNodeCa(node1);
    await setRestart({ stopTimeoutSeconds: 1 });
    await waitUntilReady();
    await node1.signalKubelet('STOP');
    const next = plane.createMaterial('without a kubelet');
    await plane.cluster.setSecret('ingress', next);
    await waitUntilStopped(
      /node-1: stop: .*did not exit\. The old CA was restored.*systemctl status kubelet/u,
    );
    assert.deepEqual([await readPids(node1), await plane.readNodeCa(node1)], [before, ca]);
    await node1.signalKubelet('CONT');
    await setRestart({ stopTimeoutSeconds: 60 });
    await waitUntilRotated(plane, next);
    assert.ok(await isTrusting(node1, next));
  });

  soakTest('names the address and the error when an API server cannot be reached', async () => {
    await plane.cluster.patchIngress('common', { apiServerOIDC: { apiServer: { port: 6444 } } });
    const message = /is not ready \(127\.0\.0\.1:6444: .*Connection refused/u;
    await waitForCondition('APIServersRotated', 'False RollingOut', message);
    await plane.cluster.patchIngress('common', { apiServerOIDC: { apiServer: null } });
    await waitUntilReady();
  });

  soakTest(
    'leaves an API server that starts with neither CA to an operator, and touches no other',
    async () => {
      const text = await readFile(node1.file(MANIFEST), 'utf8');
      const pod = JSON.parse(text) as { spec: { containers: { command: string[] }[] } };
      const command = pod.spec.containers[0]?.command ?? [];
      const script = '[ ! -e /etc/kubernetes/broken ] || exit 1; exec "$@"';
      const wrapped = ['/bin/sh', '-c', script, 'kube-apiserver', ...command];
      pod.spec.containers[0] = { ...pod.spec.containers[0], command: wrapped };
      const ca = await plane.readNodeCa(node1);
      await replaceManifest(node1, JSON.stringify(pod));
      const otherPids = await readPids(node2);
      const otherCa = await plane.readNodeCa(node2);
      await writeFile(node1.file('/etc/kubernetes/broken'), '');
      await plane.cluster.patchIngress('common', { apiServerOIDC: { restart: { readyTimeoutSeconds: 5 } } });
      await plane.cluster.setSecret('ingress', plane.createMaterial('fifth'));
      await waitForCondition(
        'Degraded',
        'True RolloutStopped',
        /node-1: start: no kube-apiserver is running, even with the old CA; before that: start: no kube-apiserver is running/u,
      );
      assert.equal(await plane.readNodeCa(node1), ca);
      assert.deepEqual([await readPids(node2), await plane.readNodeCa(node2)], [otherPids, otherCa]);
      const status = await plane.cluster.readStatus('common');
      assert.equal(status.nodes?.[0]?.phase, 'Failed');
      assert.equal(status.stopped?.node, 'node-1');
      await rm(node1.file('/etc/kubernetes/broken'));
      await waitFor('it to recover', () => plane.isReady(node1), WAIT_OPTIONS);
      await plane.cluster.patchIngress('common', {
        apiServerOIDC: { restart: { readyTimeoutSeconds: 120 } },
      });
      await retry('fixed again');
      await waitUntilReady();
      await replaceManifest(node1, text);
    },
  );

  soakTest('waits for a node that is down from the start, and rotates all once it is up', async () => {
    await rotator[Symbol.asyncDispose]();
    const before = await readPids(node1);
    const ca = await plane.readNodeCa(node1);
    const served = await plane.cluster.readSecretData('shop');
    await node2.kill();
    await plane.cluster.setSecret('ingress', plane.createMaterial('sixth'));
    rotator = await startRotator(plane.kubeconfig, plane.env);
    await waitForCondition('APIServersRotated', 'False RollingOut', /waiting for the API server of node-2/u);
    assert.equal((await plane.cluster.readStatus('common')).nodes?.[1]?.phase, 'Unreachable');
    assert.deepEqual([await readPids(node1), await plane.readNodeCa(node1)], [before, ca]);
    assert.deepEqual(await plane.cluster.readSecretData('shop'), served);
    await node2.start();
    await waitUntilReady();
    assert.notEqual(await readPids(node1), before);
  });
});
