import assert from 'node:assert/strict';
import { appendFile, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { skipWithoutKube } from '../../../test/support/find-kube.ts';
import { skipWithoutNodes } from '../../../test/support/kube-nodes/network.ts';
import type { TestNode } from '../../../test/support/kube-nodes/nodes.ts';
import { kubectlFor } from '../../../test/support/kubectl.ts';
import { waitFor } from '../../../test/support/wait-for.ts';
import { type ControlPlane, startControlPlane } from './control-plane.ts';
import { runTool } from './pki.ts';
import { type Rotator, startRotator } from './support.ts';

const LIMIT = { limitMs: 200_000, everyMs: 400 };

describe("a control plane whose only API server is the rotator's own", {
  skip: (await skipWithoutKube()) || skipWithoutNodes(),
  timeout: 1_200_000,
}, () => {
  let plane: ControlPlane;
  let rotator: Rotator;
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

  const until = (expected: string, message = /^/u) =>
    waitFor(
      expected,
      async () => {
        const is = await plane.cluster.condition('common', 'Ready');
        const { conditions } = await plane.cluster.status('common');
        const found = conditions.find(({ type }) => type === 'Ready')?.message ?? '';
        if (is === expected && message.test(found)) return true;
        throw new Error(`${is}: ${found}`);
      },
      LIMIT,
    );
  const pid = () => node.exec('pgrep', '-x', 'kube-apiserver');
  const served = async (crt: string) => (await plane.cluster.textsOf('dex'))?.['tls.crt'] === crt;

  test('is not restarted unless downtime is allowed', async () => {
    await plane.cluster.apply('common', plane.spec());
    await until('True Rotated');
    const before = await pid();
    await plane.cluster.setSecret('ingress', plane.newMaterial('second'));
    await until('False RollingOut', /it is the only node: its restart needs restart\.allowDowntime/u);
    assert.equal(await pid(), before);
    assert.equal(await plane.caOn(node), plane.first['ca.crt']);
  });

  test('is Degraded when it needs an operator, with an Event and the command that fixes it', async () => {
    const { cluster } = plane;
    const shell = await kubectlFor({
      url: `https://${node.address}:6443`,
      ca: plane.plane.ca,
      dir: node.dir,
    });
    const degraded = async (reason: string, pattern: RegExp) => {
      const message = await cluster.until('common', 'Degraded', `True ${reason}`, pattern);
      await cluster.untilEvent(new RegExp(`Warning ${reason} .*${pattern.source}`, 'u'));
      return message.slice(message.lastIndexOf(': kubectl ') + 2);
    };
    const onlyNode = () => degraded('DowntimeNotAllowed', /only node/u);
    const allow = await onlyNode();
    assert.match(await shell(`${allow} --dry-run=server -o yaml`), /allowDowntime: true/u);

    await cluster.change('common', { apiServerOIDC: { apiServer: { serverName: 'elsewhere' } } });
    await degraded('APIServerNameWrong', /not for elsewhere .* but for .*kubernetes\.default\.svc/u);
    await cluster.change('common', { apiServerOIDC: { apiServer: null } });

    await cluster.setSecret('colonnade', { known_hosts: '# none' }, 'tls-rotator-known-hosts');
    const pin = await degraded('HostKeyRefused', /no host key/u);
    const config = await readFile(node.file('sshd_config'), 'utf8');
    const configure = async (lines: string) => {
      await writeFile(node.file('sshd_config'), lines + config);
      await node.exec('sh', '-c', 'kill -HUP $(pgrep -o -x sshd)');
    };
    await configure('AllowTcpForwarding no\n');
    await writeFile(node.file('FILE'), plane.plane.knownHosts);
    await shell(pin, node.dir);
    await degraded('ForwardingRefused', /sshd refuses forwarding/u);
    // From here on, every login prints a line first.
    await writeFile(node.file('etc/ssh/sshrc'), 'echo Welcome\n');
    await configure('');
    await onlyNode();

    await node.exec('mv', '/etc/cron.d', '/etc/cron.away');
    const retry = await degraded('RolloutStopped', /neither systemd nor cron/u);
    assert.equal(await plane.caOn(node), plane.first['ca.crt']);
    await node.exec('mv', '/etc/cron.away', '/etc/cron.d');
    await shell(retry);
    await onlyNode();
    assert.equal((await cluster.untilEvent(/APIServerNameWrong/u)).length, 1, 'one Event for one cause');
  });

  test('is rotated even though all connections to it drop, and the remaining steps follow once it is back', async () => {
    // Restart the rotator, because a job throttles its log after five failures, and slow responses in earlier tests may
    // have caused that many.
    await rotator[Symbol.asyncDispose]();
    rotator = await startRotator(plane.kubeconfig, plane.env);
    const before = await pid();
    const [next, from] = [plane.newMaterial('third'), rotator.log().length];
    await plane.cluster.setSecret('ingress', next);
    await plane.cluster.change('common', { apiServerOIDC: { restart: { allowDowntime: true } } });
    await waitFor('the Secret', () => served(next['tls.crt']), LIMIT);
    await until('True Rotated');
    assert.notEqual(await pid(), before);
    const log = rotator.log().slice(from);
    const step = (name: string) => log.findIndex((l) => l.msg === 'node step' && l.step === name);
    const meanwhile = log.slice(step('park'), step('finish')).map(({ msg, code }) => `${msg}: ${code}`);
    for (const what of ['watch failed', 'lease not renewed'])
      assert.ok(meanwhile.includes(`${what}: unavailable`), `${what} not in ${meanwhile.join(', ')}`);
    await waitFor('a token with a new key', () => plane.takesFreshToken(node), LIMIT);
  });

  test('is reached through OpenSSH when only its host certificate authority is pinned', async () => {
    const [authority, host] = ['host-authority', 'host_ed25519'].map((name) => path.join(node.dir, name));
    runTool('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', `${authority}`);
    runTool('ssh-keygen', '-q', '-s', `${authority}`, '-h', '-I', 'one', '-n', node.address, `${host}.pub`);
    await appendFile(path.join(node.dir, 'sshd_config'), `HostCertificate ${host}-cert.pub\n`);
    await node.kill();
    await node.start();
    await waitFor('it to be ready', () => plane.isReady(node), LIMIT);
    const pin = `@cert-authority * ${await readFile(`${authority}.pub`, 'utf8')}`;
    await plane.cluster.setSecret('colonnade', { known_hosts: pin }, 'tls-rotator-known-hosts');
    const before = await pid();
    const next = plane.newMaterial('by certificate');
    await plane.cluster.setSecret('ingress', next);
    await waitFor('the Secret', () => served(next['tls.crt']), LIMIT);
    await until('True Rotated');
    assert.notEqual(await pid(), before);
    assert.ok((await plane.caOn(node)).startsWith(next['ca.crt'].trim()));
  });

  test("keeps the served certificate's CA, even if a new source is reverted halfway", async () => {
    await plane.cluster.change('common', { apiServerOIDC: { dropOldCAAfterSeconds: 0 } });
    const settled = plane.newMaterial('fourth');
    await plane.cluster.setSecret('ingress', settled);
    const only = (ca: string) => ca.split('BEGIN').length === 2 && ca.trim() === settled['ca.crt'].trim();
    await waitFor('the others to be dropped', async () => only(await plane.caOn(node)), LIMIT);
    await until('True Rotated');
    await plane.cluster.merge(plane.cluster.secretPath('shop'), { immutable: true });
    const next = plane.newMaterial('fifth');
    await plane.cluster.setSecret('ingress', next);
    await until('False TargetsFailed', /immutable/u);
    assert.ok(await served(next['tls.crt']), 'one of the two has been written');
    assert.ok((await plane.caOn(node)).includes(next['ca.crt'].trim()));
    const from = rotator.log().length;
    await plane.cluster.setSecret('ingress', settled);
    await waitFor('the other CA to go', async () => only(await plane.caOn(node)), LIMIT);
    await until('True Rotated');
    const log = rotator.log().slice(from);
    const written = log.findIndex((l) => l.msg === 'target written');
    const dropped = log.findIndex((l) => l.msg === 'node step' && l.step === 'write');
    assert.ok(written >= 0 && written < dropped, `served by nobody first: ${written}, ${dropped}`);
  });
});
