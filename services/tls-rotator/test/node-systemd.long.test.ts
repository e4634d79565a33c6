import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { skipWithoutNodes, skipWithoutSystemd } from '@colonnade/test-support/kube-nodes/network';
import { startNodes, type TestNode, type TestNodes } from '@colonnade/test-support/kube-nodes/nodes';
import { waitFor } from '@colonnade/test-support/wait-for';
import { createNodeSession, type NodeSession, type NodeSessionAccess } from '../src/nodes/session.ts';
import { sha256Hex } from '../src/rules/certificates.ts';
import { MISSING_FILE_HASH } from '../src/rules/node-facts.ts';
import { parseKnownHosts } from '../src/ssh/known-hosts.ts';

const CA = '/etc/kubernetes/pki/ingress-ca.crt';
const MANIFEST = '/etc/kubernetes/manifests/kube-apiserver.yaml';
const WAIT_OPTIONS = { limitMs: 120_000, everyMs: 250 };
const JOURNAL = {
  version: 1,
  phase: 'forward',
  target: 'x',
  previous: MISSING_FILE_HASH,
  oldProcesses: [],
  parks: 1,
};
/** Arming and parking must each finish within this time, even on a slow machine. */
const RESTORE_MS = 10_000;

describe('a node with systemd', {
  skip: skipWithoutNodes() || skipWithoutSystemd(),
  timeout: 600_000,
}, () => {
  let plane: TestNodes;
  let node: TestNode;
  let session: NodeSession;
  let access: NodeSessionAccess;
  before(async () => {
    plane = await startNodes({
      count: 1,
      standIn: true,
      init: 'systemd',
      pki: { 'ingress-ca.crt': 'first\n' },
    });
    [node] = plane.nodes as [TestNode];
    const knownHosts = parseKnownHosts(plane.knownHosts);
    access = {
      ssh: { port: 22, user: 'root', privateKey: plane.sshKey, knownHosts },
      paths: { manifest: MANIFEST, ca: CA, key: undefined },
      probe: { port: 6443, serverName: 'kubernetes.default.svc', ca: plane.ca, authorization: undefined },
    };
    session = createNodeSession(node);
    await waitFor('the API server', () => session.isReady(access), WAIT_OPTIONS);
  });
  after(async () => {
    await session?.[Symbol.asyncDispose]();
    await plane?.[Symbol.asyncDispose]();
  });

  const park = async (restoreMs: number) => {
    const args = [String(restoreMs)];
    await session.run(access, {
      verb: 'begin',
      args: [sha256Hex('next\n')],
      input: `${JSON.stringify(JOURNAL)}\nnext\n`,
    });
    await session.run(access, { verb: 'arm', args: [...args, '3600000'] });
    await session.run(access, { verb: 'park', args, input: `${JSON.stringify(JOURNAL)}\n` });
    const { manifest, armed } = await session.readFacts(access);
    assert.deepEqual({ where: manifest.where, armed }, { where: 'parked', armed: true });
  };
  const isManifestInPlace = async () => (await session.readFacts(access)).manifest.where === 'in-place';

  test('runs the restorer in its own unit, which outlives sshd and its children', async () => {
    await park(RESTORE_MS);
    const [, , pid] = (await readFile(node.file('etc/kubernetes/colonnade-tls/deadline'), 'utf8'))
      .trim()
      .split(' ');
    const cgroup = await node.exec('cat', `/proc/${pid}/cgroup`);
    assert.match(cgroup, /\/system\.slice\/run-\w+\.service/u);
    await node.exec('systemctl', 'kill', '--kill-whom=all', '--signal=KILL', 'sshd.service');
    await waitFor('the manifest', isManifestInPlace, WAIT_OPTIONS);
    await waitFor('the API server', () => session.isReady(access), WAIT_OPTIONS);
    await session.run(access, { verb: 'finish' });
  });

  test('restores the manifest at the next boot, long before the deadline', async () => {
    await park(3_600_000);
    await node.kill();
    await node.start();
    await waitFor('the manifest', isManifestInPlace, WAIT_OPTIONS);
    await waitFor('the API server', () => session.isReady(access), WAIT_OPTIONS);
    const log = await node.exec(
      'systemctl',
      'show',
      '-p',
      'Result,ConditionResult',
      'colonnade-tls-restore.service',
    );
    assert.match(log, /Result=success/u);
  });

  test('has no restorer left once the work is finished', async () => {
    await session.run(access, { verb: 'finish' });
    assert.equal((await session.readFacts(access)).armed, false);
    assert.doesNotMatch(await node.exec('ls', '-R', '/etc/systemd/system'), /colonnade/u);
  });
});
