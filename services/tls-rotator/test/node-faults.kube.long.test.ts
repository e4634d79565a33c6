import assert from 'node:assert/strict';
import { copyFile, readFile, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { skipWithoutKube } from '../../../test/support/find-kube.ts';
import { skipWithoutNodes } from '../../../test/support/kube-nodes/network.ts';
import { PLAIN_USER } from '../../../test/support/kube-nodes/node-files.ts';
import type { TestNode } from '../../../test/support/kube-nodes/nodes.ts';
import { soakTest } from '../../../test/support/soak-test.ts';
import { waitFor } from '../../../test/support/wait-for.ts';
import { ingressTlsPath } from '../src/kube/client.ts';
import { type ControlPlane, type Material, startControlPlane, untilRotated } from './control-plane.ts';
import { runTool } from './pki.ts';
import { type Json, type Rotator, startRotator } from './support.ts';

const LIMIT = { limitMs: 200_000, everyMs: 400 };
const CA = '/etc/kubernetes/pki/ingress-ca.crt';
const MANIFEST = '/etc/kubernetes/manifests/kube-apiserver.yaml';

describe('failures on nodes', {
  skip: (await skipWithoutKube()) || skipWithoutNodes(),
  timeout: 1_200_000,
}, () => {
  let plane: ControlPlane;
  let rotator: Rotator;
  let one: TestNode;
  let two: TestNode;
  before(async () => {
    plane = await startControlPlane({ count: 2, standIn: true, bindToNode: true });
    [one, two] = plane.plane.nodes as [TestNode, TestNode];
    rotator = await startRotator(plane.kubeconfig, plane.env);
  });
  after(async () => {
    await rotator?.[Symbol.asyncDispose]();
    await plane?.[Symbol.asyncDispose]();
  });

  const untilMessage = (type: string, expected: string, message: RegExp) =>
    waitFor(
      `${type} ${expected} ${message}`,
      async () => {
        const { conditions, nodes } = await plane.cluster.status('common');
        const found = conditions.find((c) => c.type === type);
        if ((await plane.cluster.condition('common', type)) === 'not seen') throw new Error('not seen yet');
        const text = `${found?.message} ${nodes?.map((n) => n.message).join(' ')}`;
        if (`${found?.status} ${found?.reason}` === expected && message.test(text)) return true;
        throw new Error(JSON.stringify({ found, nodes }));
      },
      LIMIT,
    );
  const rotated = () => untilMessage('Ready', 'True Rotated', /./u);
  const pids = async (node: TestNode) => (await node.exec('pgrep', '-x', 'kube-apiserver')).trim();
  const retry = (why: string) => plane.cluster.annotate('common', { 'tls.dropapp.ru/retry': why });
  const setHosts = (text: string) =>
    plane.cluster.setSecret('colonnade', { known_hosts: text }, 'tls-rotator-known-hosts');
  /** Returns once the API server is running with the new manifest. */
  const replaceManifest = async (node: TestNode, text: string, file = MANIFEST) => {
    const before = await pids(node);
    await writeFile(node.file('/etc/kubernetes/draft'), text);
    await rename(node.file('/etc/kubernetes/draft'), node.file(file));
    await waitFor('another process', async () => (await pids(node)) !== before && plane.isReady(node), LIMIT);
  };

  test('refuses to talk to a node whose host key is unpinned, changed or revoked', async () => {
    const good = plane.plane.knownHosts;
    const before = await Promise.all([pids(one), pids(two)]);
    await setHosts(`elsewhere ${one.hostKeys[0]}\n`);
    await plane.cluster.apply('common', plane.spec());
    await untilMessage(
      'APIServersRotated',
      'False RollingOut',
      /no host key of 10\..* is pinned.*ssh-keyscan 10\./u,
    );
    const swapped = good
      .replaceAll(one.address, '@')
      .replaceAll(two.address, one.address)
      .replaceAll('@', two.address);
    for (const [text, message] of [
      [swapped, /host key of .* is not the pinned one/u],
      [`@revoked * ${one.hostKeys[0]}\n@revoked * ${two.hostKeys[0]}\n${good}`, /host key of .* is revoked/u],
      [
        `@cert-authority * ${one.hostKeys[0]}\n`,
        /host certificate of .* is refused: .*no matching host key type/u,
      ],
    ] as const) {
      await setHosts(text);
      await retry(String(message));
      await untilMessage('APIServersRotated', 'False RollingOut', message);
    }
    const hashed = path.join(plane.plane.dir, 'hashed');
    await writeFile(hashed, good.replaceAll(/^.* (ssh-ed25519|ssh-rsa) .*\n/gmu, ''));
    runTool('ssh-keygen', '-q', '-H', '-f', hashed);
    await setHosts(await readFile(hashed, 'utf8'));
    await retry('hashed, and of one type only');
    await rotated();
    assert.deepEqual(await Promise.all([pids(one), pids(two)]), before);
  });

  soakTest('reports a rejected key, and accepts every key format and a sudo user', async () => {
    const set = (text: string) =>
      plane.cluster.setSecret('colonnade', { 'ssh-privatekey': text }, 'tls-rotator-ssh');
    const other = path.join(plane.plane.dir, 'other');
    runTool('ssh-keygen', '-q', '-t', 'rsa', '-m', 'PEM', '-N', '', '-f', other);
    await set(await readFile(other, 'utf8'));
    await retry('another key');
    await untilMessage('APIServersRotated', 'False RollingOut', /does not accept the key for root/u);
    await set('not a key');
    await retry('no key');
    await untilMessage('APIServersRotated', 'False RollingOut', /SSH key cannot be read/u);
    const pkcs8 = runTool('openssl', 'genpkey', '-algorithm', 'ed25519');
    const pkcs8File = path.join(plane.plane.dir, 'pkcs8');
    await writeFile(pkcs8File, pkcs8, { mode: 0o600 });
    for (const [name, text] of [
      ['PEM', await readFile(other, 'utf8')],
      ['PKCS#8', pkcs8],
    ] as const) {
      const { readSshKey } = await import('../src/ssh/connection.ts');
      const { default: ssh2 } = await import('ssh2');
      const parsed = ssh2.utils.parseKey(readSshKey(text));
      assert.ok(!(parsed instanceof Error), name);
      const line = `${parsed.type} ${parsed.getPublicSSH().toString('base64')}\n`;
      for (const node of [one, two]) await writeFile(node.file('etc/ssh/authorized_keys'), line);
      await set(text);
      await plane.cluster.change('common', {
        apiServerOIDC: { ssh: { user: name === 'PEM' ? 'root' : PLAIN_USER } },
      });
      await retry(name);
      await rotated();
    }
  });

  soakTest('starts no node while another API server is down, and rotates all once it is back', async () => {
    const before = await pids(one);
    await two.exec('mv', MANIFEST, '/etc/kubernetes/aside');
    await waitFor('it to be down', async () => !(await plane.isReady(two)), LIMIT);
    const next = plane.newMaterial('second');
    await plane.cluster.setSecret('ingress', next);
    await untilMessage('APIServersRotated', 'False RollingOut', /waiting for the API server of node-2/u);
    assert.equal(await pids(one), before);
    assert.equal(await plane.caOn(one), plane.first['ca.crt']);
    assert.equal(
      (await plane.cluster.textsOf('shop'))?.['tls.crt'],
      plane.first['tls.crt'],
      'Secrets wait too',
    );
    await two.exec('mv', '/etc/kubernetes/aside', MANIFEST);
    await rotated();
    assert.notEqual(await pids(one), before);
    for (const node of [one, two]) assert.ok((await plane.caOn(node)).includes(next['ca.crt'].trim()));
  });

  soakTest('stops the rollout at a read-only folder, and resumes on retry', async () => {
    const before = await Promise.all([pids(one), pids(two)]);
    await one.exec('mount', '--bind', '-o', 'ro', '/etc/kubernetes/pki', '/etc/kubernetes/pki');
    await plane.cluster.setSecret('ingress', plane.newMaterial('third'));
    await untilMessage('Degraded', 'True RolloutStopped', /node-1: write: .*[Rr]ead-only/u);
    assert.deepEqual(await Promise.all([pids(one), pids(two)]), before);
    await one.exec('umount', '--lazy', '/etc/kubernetes/pki');
    await retry('writable again');
    await rotated();
    assert.notEqual(await pids(two), before[1]);
  });

  const setRestart = (restart: Json) => plane.cluster.change('common', { apiServerOIDC: { restart } });
  const stopped = (message: RegExp) => untilMessage('Degraded', 'True RolloutStopped', message);
  const trusts = async (node: TestNode, { 'ca.crt': ca }: Material) =>
    String(await plane.ask(node, '/loaded-ca')).includes(ca.trim());
  const useBackup = async (node: TestNode) => {
    const text = await readFile(node.file(MANIFEST), 'utf8');
    await copyFile(node.file(CA), node.file(`${CA}.other`));
    await replaceManifest(node, text.replace(CA, `${CA}.other`), `${MANIFEST}.bak`);
  };

  test('shows a paused node as waiting, and refuses one where a backup defines the same pod', async () => {
    await plane.cluster.change('common', { paused: true });
    await untilMessage('Ready', 'False Paused', /^/u);
    const [ca, served] = [await plane.caOn(one), await plane.cluster.textsOf('shop')];
    const next = plane.newMaterial('with a backup');
    await plane.cluster.setSecret('ingress', next);
    await untilMessage('APIServersRotated', 'False RollingOut', /cannot start right now/u);
    const [row] = (await plane.cluster.status('common')).nodes ?? [];
    await useBackup(one);
    await plane.cluster.change('common', { paused: false });
    await stopped(/node-1: look: \S+\/kube-apiserver\.yaml\.bak defines the same pod.* was not changed/u);
    assert.equal(row?.phase, 'Waiting');
    assert.deepEqual([await plane.caOn(one), await plane.cluster.textsOf('shop')], [ca, served]);
    await rename(one.file(`${MANIFEST}.bak`), one.file('/etc/kubernetes/manifests/.backup'));
    await retry('the backup is hidden');
    await untilRotated(plane, next);
    assert.ok(await trusts(one, next));
  });

  soakTest('is not ready while the running API server reads another file', async () => {
    await useBackup(one);
    await retry('look again');
    await stopped(/kube-apiserver\.yaml\.bak defines the same pod/u);
    await rm(one.file(`${MANIFEST}.bak`));
    await retry('the backup is gone');
    await rotated();
    assert.doesNotMatch(await one.exec('pgrep', '-ax', 'kube-apiserver'), /\.other/u);
  });

  soakTest('only warns about a backup on a node that needs no change', async () => {
    // The manifest wins over a file whose name sorts before it.
    const copy = '/etc/kubernetes/manifests/copy.yaml';
    await copyFile(one.file(MANIFEST), one.file(copy));
    await retry('a copy');
    await untilMessage('Ready', 'True Rotated', /copy\.yaml defines the same pod/u);
    await rm(one.file(copy));
  });

  test('rolls back a crash loop without waiting for the timeout or the back-off, and touches no other node', async () => {
    const next = plane.newMaterial('fourth');
    const [before, manifest] = [await pids(two), await readFile(one.file(MANIFEST), 'utf8')];
    const starts = async () => (await readFile(one.file('kubelet.log'), 'utf8')).split('started as').length;
    const earlier = await starts();
    await one.crashUnder(next['ca.crt']);
    await setRestart({ readyTimeoutSeconds: 1800 });
    await plane.cluster.setSecret('ingress', next);
    await waitFor('three starts', async () => (await starts()) >= earlier + 3, { ...LIMIT, everyMs: 50 });
    await one.setKubeletSpeed(0.001);
    const log = '/etc/kubernetes/colonnade-tls/failed-start.log';
    await stopped(
      new RegExp(`node-1: start: the API server keeps crashing. The old CA was restored.* ${log}`, 'u'),
    );
    assert.match(await readFile(one.file(log), 'utf8'), /this CA is fatal/u);
    assert.deepEqual([await trusts(one, next), await pids(two)], [false, before]);
    assert.equal((await plane.cluster.status('common')).nodes?.[0]?.phase, 'RolledBack');
    const annotation = /"annotations": \{"tls.dropapp.ru\/rolled-back-at": "[^"]+"\}, /u;
    assert.equal((await readFile(one.file(MANIFEST), 'utf8')).replace(annotation, ''), manifest);
    assert.ok(rotator.log().some(({ msg, step }) => msg === 'rollout stopped' && step === 'start'));

    // If the status misses the failure, the node still remembers it.
    const running = await pids(one);
    await rotator[Symbol.asyncDispose]();
    await plane.cluster.merge(ingressTlsPath('common', 'status'), { status: { stopped: null } });
    rotator = await startRotator(plane.kubeconfig, plane.env);
    await waitFor('the same stop', async () => (await plane.cluster.status('common')).stopped, LIMIT);
    assert.equal(await pids(one), running);

    await one.setKubeletSpeed();
    await one.crashUnder(undefined);
    await retry('fixed');
    await untilRotated(plane, next);
  });

  soakTest('resumes after the kubelet was down', async () => {
    const [before, ca] = [await pids(one), await plane.caOn(one)];
    const kubelet = (await one.exec('pgrep', '-f', 'kubelet.ts /etc/kubernetes/manifests')).trim();
    await setRestart({ stopTimeoutSeconds: 1 });
    await rotated();
    await one.exec('kill', '-STOP', kubelet);
    const next = plane.newMaterial('without a kubelet');
    await plane.cluster.setSecret('ingress', next);
    await stopped(/node-1: stop: .*did not exit\. The old CA was restored.*systemctl status kubelet/u);
    assert.deepEqual([await pids(one), await plane.caOn(one)], [before, ca]);
    await one.exec('kill', '-CONT', kubelet);
    await setRestart({ stopTimeoutSeconds: 60 });
    await untilRotated(plane, next);
    assert.ok(await trusts(one, next));
  });

  soakTest('names the address and the error when an API server cannot be reached', async () => {
    await plane.cluster.change('common', { apiServerOIDC: { apiServer: { port: 6444 } } });
    const message = /is not ready \(127\.0\.0\.1:6444: .*Connection refused/u;
    await untilMessage('APIServersRotated', 'False RollingOut', message);
    await plane.cluster.change('common', { apiServerOIDC: { apiServer: null } });
    await rotated();
  });

  soakTest(
    'leaves an API server that starts with neither CA to an operator, and touches no other',
    async () => {
      const text = await readFile(one.file(MANIFEST), 'utf8');
      const pod = JSON.parse(text) as { spec: { containers: { command: string[] }[] } };
      const command = pod.spec.containers[0]?.command ?? [];
      const script = '[ ! -e /etc/kubernetes/broken ] || exit 1; exec "$@"';
      const wrapped = ['/bin/sh', '-c', script, 'kube-apiserver', ...command];
      pod.spec.containers[0] = { ...pod.spec.containers[0], command: wrapped };
      const ca = await plane.caOn(one);
      await replaceManifest(one, JSON.stringify(pod));
      const [other, otherCa] = [await pids(two), await plane.caOn(two)];
      await writeFile(one.file('/etc/kubernetes/broken'), '');
      await plane.cluster.change('common', { apiServerOIDC: { restart: { readyTimeoutSeconds: 5 } } });
      await plane.cluster.setSecret('ingress', plane.newMaterial('fifth'));
      await untilMessage(
        'Degraded',
        'True RolloutStopped',
        /node-1: start: no kube-apiserver is running, even with the old CA; before that: start: no kube-apiserver is running/u,
      );
      assert.equal(await plane.caOn(one), ca);
      assert.deepEqual([await pids(two), await plane.caOn(two)], [other, otherCa]);
      const status = await plane.cluster.status('common');
      assert.equal(status.nodes?.[0]?.phase, 'Failed');
      assert.equal(status.stopped?.node, 'node-1');
      await rm(one.file('/etc/kubernetes/broken'));
      await waitFor('it to recover', () => plane.isReady(one), LIMIT);
      await plane.cluster.change('common', { apiServerOIDC: { restart: { readyTimeoutSeconds: 120 } } });
      await retry('fixed again');
      await rotated();
      await replaceManifest(one, text);
    },
  );

  soakTest('waits for a node that is down from the start, and rotates all once it is up', async () => {
    await rotator[Symbol.asyncDispose]();
    const before = await pids(one);
    const ca = await plane.caOn(one);
    const served = await plane.cluster.textsOf('shop');
    await two.kill();
    await plane.cluster.setSecret('ingress', plane.newMaterial('sixth'));
    rotator = await startRotator(plane.kubeconfig, plane.env);
    await untilMessage('APIServersRotated', 'False RollingOut', /waiting for the API server of node-2/u);
    assert.equal((await plane.cluster.status('common')).nodes?.[1]?.phase, 'Unreachable');
    assert.deepEqual([await pids(one), await plane.caOn(one)], [before, ca]);
    assert.deepEqual(await plane.cluster.textsOf('shop'), served);
    await two.start();
    await rotated();
    assert.notEqual(await pids(one), before);
  });
});
