import assert from 'node:assert/strict';
import { appendFile, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { skipWithoutNodes } from '@colonnade/test-support/kube-nodes/network';
import type { TestNode } from '@colonnade/test-support/kube-nodes/nodes';
import { createKubectlShell } from '@colonnade/test-support/kubectl';
import { runTool } from '@colonnade/test-support/pki';
import { type ControlPlane, startControlPlane } from '@colonnade/test-support/tls-rotator/control-plane';
import { startRotator, type TestRotator } from '@colonnade/test-support/tls-rotator/harness';
import { waitFor } from '@colonnade/test-support/wait-for';

const WAIT_OPTIONS = { limitMs: 200_000, everyMs: 400 };

describe("a control plane whose only API server is the rotator's own", {
  skip: (await skipWithoutKube()) || skipWithoutNodes(),
  timeout: 1_200_000,
}, () => {
  let plane: ControlPlane;
  let rotator: TestRotator;
  let node: TestNode;
  before(async () => {
    plane = await startControlPlane({ count: 1 });
    [node] = plane.plane.nodes as [TestNode];
    rotator = await startRotator(plane.kubeconfig, plane.env);
  });
  after(async () => {
    await rotator?.[Symbol.asyncDispose]();
    await plane?.[Symbol.asyncDispose]();
  });

  const waitForReady = (expected: string, message = /^/u) =>
    waitFor(
      expected,
      async () => {
        const condition = await plane.cluster.readCondition('common', 'Ready');
        const { conditions } = await plane.cluster.readStatus('common');
        const actualMessage = conditions.find(({ type }) => type === 'Ready')?.message ?? '';
        if (condition === expected && message.test(actualMessage)) return true;
        throw new Error(`${condition}: ${actualMessage}`);
      },
      WAIT_OPTIONS,
    );
  const pid = () => node.exec('pgrep', '-x', 'kube-apiserver');
  const isServed = async (crt: string) => (await plane.cluster.readSecretData('dex'))?.['tls.crt'] === crt;

  test('is not restarted unless downtime is allowed', async () => {
    await plane.cluster.createIngress('common', plane.spec());
    await waitForReady('True Rotated');
    const before = await pid();
    await plane.cluster.setSecret('ingress', plane.createMaterial('second'));
    await waitForReady('False RollingOut', /it is the only node: its restart needs restart\.allowDowntime/u);
    assert.equal(await pid(), before);
    assert.equal(await plane.readNodeCa(node), plane.first['ca.crt']);
  });

  test('is Degraded when it needs an operator, with an Event and the command that fixes it', async () => {
    const { cluster } = plane;
    const shell = await createKubectlShell({
      url: `https://${node.address}:6443`,
      ca: plane.plane.ca,
      dir: node.dir,
    });
    const waitForDegraded = async (reason: string, pattern: RegExp) => {
      const message = await cluster.waitForCondition('common', 'Degraded', `True ${reason}`, pattern);
      await cluster.waitForEvent(new RegExp(`Warning ${reason} .*${pattern.source}`, 'u'));
      return message.slice(message.lastIndexOf(': kubectl ') + 2);
    };
    const waitForDowntimeRefusal = () => waitForDegraded('DowntimeNotAllowed', /only node/u);
    const allow = await waitForDowntimeRefusal();
    assert.match(await shell(`${allow} --dry-run=server -o yaml`), /allowDowntime: true/u);

    await cluster.patchIngress('common', { apiServerOIDC: { apiServer: { serverName: 'elsewhere' } } });
    await waitForDegraded('APIServerNameWrong', /not for elsewhere .* but for .*kubernetes\.default\.svc/u);
    await cluster.patchIngress('common', { apiServerOIDC: { apiServer: null } });

    await cluster.setSecret('colonnade', { known_hosts: '# none' }, 'tls-rotator-known-hosts');
    const pin = await waitForDegraded('HostKeyRefused', /no host key/u);
    const config = await readFile(node.file('sshd_config'), 'utf8');
    const configure = async (lines: string) => {
      await writeFile(node.file('sshd_config'), lines + config);
      await node.exec('sh', '-c', 'kill -HUP $(pgrep -o -x sshd)');
    };
    await configure('AllowTcpForwarding no\n');
    await writeFile(node.file('FILE'), plane.plane.knownHosts);
    await shell(pin, node.dir);
    await waitForDegraded('ForwardingRefused', /sshd refuses forwarding/u);
    // From here on, every login prints a line first.
    await writeFile(node.file('etc/ssh/sshrc'), 'echo Welcome\n');
    await configure('');
    await waitForDowntimeRefusal();

    await node.exec('mv', '/etc/cron.d', '/etc/cron.away');
    const retry = await waitForDegraded('RolloutStopped', /neither systemd nor cron/u);
    assert.equal(await plane.readNodeCa(node), plane.first['ca.crt']);
    await node.exec('mv', '/etc/cron.away', '/etc/cron.d');
    await shell(retry);
    await waitForDowntimeRefusal();
    assert.equal((await cluster.waitForEvent(/APIServerNameWrong/u)).length, 1, 'one Event for one cause');
  });

  test('is rotated even though all connections to it drop, and the remaining steps follow once it is back', async () => {
    // Restart the rotator, because a job throttles its log after five failures, and slow responses in earlier tests may
    // have caused that many.
    await rotator[Symbol.asyncDispose]();
    rotator = await startRotator(plane.kubeconfig, plane.env);
    const before = await pid();
    const next = plane.createMaterial('third');
    const logOffset = rotator.log().length;
    await plane.cluster.setSecret('ingress', next);
    await plane.cluster.patchIngress('common', { apiServerOIDC: { restart: { allowDowntime: true } } });
    await waitFor('the Secret', () => isServed(next['tls.crt']), WAIT_OPTIONS);
    await waitForReady('True Rotated');
    assert.notEqual(await pid(), before);
    const log = rotator.log().slice(logOffset);
    const findStepIndex = (name: string) =>
      log.findIndex((entry) => entry.msg === 'node step' && entry.step === name);
    const outageLogs = log
      .slice(findStepIndex('park'), findStepIndex('finish'))
      .map(({ msg, code }) => `${msg}: ${code}`);
    for (const expected of ['watch failed', 'lease not renewed'])
      assert.ok(
        outageLogs.includes(`${expected}: unavailable`),
        `${expected} not in ${outageLogs.join(', ')}`,
      );
    await waitFor('a token with a new key', () => plane.acceptsFreshToken(node), WAIT_OPTIONS);
  });

  test('gets its old CA back if it crashes, even though the spec changed just before it went down', async () => {
    const logOffset = rotator.log().length;
    const waitForStep = (step: string) =>
      waitFor(
        `the step ${step}`,
        () =>
          rotator
            .log()
            .slice(logOffset)
            .some((entry) => entry.msg === 'node step' && entry.step === step),
        { ...WAIT_OPTIONS, limitMs: 90_000 },
      );
    const ca = await plane.readNodeCa(node);
    const next = plane.createMaterial('with a new spec');
    // While the kubelet is stopped, the API server outlives its manifest. Without its key, it cannot start again.
    await node.signalKubelet('STOP');
    await node.exec('mv', '/etc/kubernetes/pki/sa.pub', '/etc/kubernetes');
    try {
      await plane.cluster.setSecret('ingress', next);
      await waitForStep('park');
      await plane.cluster.patchIngress('common', {
        apiServerOIDC: { restart: { readyTimeoutSeconds: 130 } },
      });
      await node.signalKubelet('CONT');
      await waitForStep('annotate');
      assert.equal(await plane.readNodeCa(node), ca);
    } finally {
      await node.signalKubelet('CONT');
      await node.exec('mv', '/etc/kubernetes/sa.pub', '/etc/kubernetes/pki');
    }
    await waitFor('the Secret', () => isServed(next['tls.crt']), WAIT_OPTIONS);
    await waitForReady('True Rotated');
  });

  test('is reached through OpenSSH when only its host certificate authority is pinned', async () => {
    const authority = path.join(node.dir, 'host-authority');
    const host = path.join(node.dir, 'host_ed25519');
    runTool('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', `${authority}`);
    runTool('ssh-keygen', '-q', '-s', `${authority}`, '-h', '-I', 'one', '-n', node.address, `${host}.pub`);
    await appendFile(path.join(node.dir, 'sshd_config'), `HostCertificate ${host}-cert.pub\n`);
    await node.kill();
    await node.start();
    await waitFor('it to be ready', () => plane.isReady(node), WAIT_OPTIONS);
    const pin = `@cert-authority * ${await readFile(`${authority}.pub`, 'utf8')}`;
    await plane.cluster.setSecret('colonnade', { known_hosts: pin }, 'tls-rotator-known-hosts');
    const before = await pid();
    const next = plane.createMaterial('by certificate');
    await plane.cluster.setSecret('ingress', next);
    await waitFor('the Secret', () => isServed(next['tls.crt']), WAIT_OPTIONS);
    await waitForReady('True Rotated');
    assert.notEqual(await pid(), before);
    assert.ok((await plane.readNodeCa(node)).startsWith(next['ca.crt'].trim()));
  });

  test("keeps the served certificate's CA, even if a new source is reverted halfway", async () => {
    await plane.cluster.patchIngress('common', { apiServerOIDC: { dropOldCAAfterSeconds: 0 } });
    const settled = plane.createMaterial('fourth');
    await plane.cluster.setSecret('ingress', settled);
    const hasOnlySettledCa = (ca: string) =>
      ca.split('BEGIN').length === 2 && ca.trim() === settled['ca.crt'].trim();
    await waitFor(
      'the others to be dropped',
      async () => hasOnlySettledCa(await plane.readNodeCa(node)),
      WAIT_OPTIONS,
    );
    await waitForReady('True Rotated');
    await plane.cluster.merge(plane.cluster.secretPath('shop'), { immutable: true });
    const next = plane.createMaterial('fifth');
    await plane.cluster.setSecret('ingress', next);
    await waitForReady('False TargetsFailed', /immutable/u);
    assert.ok(await isServed(next['tls.crt']), 'one of the two has been written');
    assert.ok((await plane.readNodeCa(node)).includes(next['ca.crt'].trim()));
    const logOffset = rotator.log().length;
    await plane.cluster.setSecret('ingress', settled);
    await waitFor(
      'the other CA to go',
      async () => hasOnlySettledCa(await plane.readNodeCa(node)),
      WAIT_OPTIONS,
    );
    await waitForReady('True Rotated');
    const log = rotator.log().slice(logOffset);
    const written = log.findIndex((entry) => entry.msg === 'target written');
    const dropped = log.findIndex((entry) => entry.msg === 'node step' && entry.step === 'write');
    assert.ok(written >= 0 && written < dropped, `served by nobody first: ${written}, ${dropped}`);
  });
});
