import assert from 'node:assert/strict';
import { readFile, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { getCliPath } from '@colonnade/test-support/bundles';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { skipWithoutNodes } from '@colonnade/test-support/kube-nodes/network';
import { getFingerprint } from '@colonnade/test-support/pki';
import { startRealBus } from '@colonnade/test-support/real-bus';
import { runInPipe } from '@colonnade/test-support/terminal';
import {
  type ControlPlane,
  rotateTo,
  type SourceSecretData,
  startControlPlane,
  waitUntilFreshTokensAccepted,
} from '@colonnade/test-support/tls-rotator/control-plane';
import { startRotator } from '@colonnade/test-support/tls-rotator/harness';
import { waitFor } from '@colonnade/test-support/wait-for';

const CLI = getCliPath();
const WAIT_OPTIONS = { limitMs: 240_000, everyMs: 200 };

describe('a control plane of three API servers', {
  skip: (await skipWithoutKube()) || skipWithoutNodes(),
  timeout: 1_200_000,
}, () => {
  const resources = new AsyncDisposableStack();
  let plane: ControlPlane;
  let operator: Record<string, string>;
  before(async () => {
    plane = resources.use(await startControlPlane());
    const { nats, getNkeySeed } = resources.use(await startRealBus());
    const bus = { NATS_URL: nats.url, NATS_NKEY_SEED: getNkeySeed('tls-rotator') };
    resources.use(await startRotator(plane.kubeconfig, { ...plane.env, ...bus }));
    const dir = path.dirname(plane.kubeconfig);
    const nkeyFile = path.join(dir, 'operator.nk');
    await writeFile(nkeyFile, getNkeySeed('operator'), { mode: 0o600 });
    operator = { COLONNADE_NATS_URL: nats.url, COLONNADE_NATS_NKEY_FILE: nkeyFile, XDG_CONFIG_HOME: dir };
  });
  after(() => resources.disposeAsync());

  const runTlsCommand = async (command: string) =>
    (
      await runInPipe([process.execPath, CLI, 'tls', command, 'common'], {
        env: operator,
        cwd: import.meta.dirname,
      })
    ).stdout;
  const serve = (material: Partial<SourceSecretData> = {}) =>
    plane.issuer.serve({ cert: material['tls.crt'] ?? '', key: material['tls.key'] ?? '' });
  const nodes = () => plane.plane.nodes;
  const waitForCondition = (type: string, expected: string) =>
    plane.cluster.waitForCondition('common', type, expected);
  const readPids = async () =>
    Promise.all(
      nodes().map((node) => node.exec('pgrep', '-x', 'kube-apiserver').then((text) => text.trim())),
    );

  test('is left alone if it already trusts the source', async () => {
    await waitUntilFreshTokensAccepted(plane);
    const before = await readPids();
    const { hostname, port } = new URL(plane.issuer.url);
    const verify = { hosts: [hostname], port: Number(port) };
    await plane.cluster.createIngress('common', {
      ...plane.spec(),
      verify,
      apiServerOIDC: { enabled: true },
    });
    await waitForCondition('Ready', 'True Rotated');
    await plane.cluster.patchIngress('common', { apiServerOIDC: { restart: { minimumWaitSeconds: 1 } } });
    await waitForCondition('Ready', 'True Rotated');
    assert.deepEqual(await readPids(), before);
    for (const node of nodes()) assert.equal(await plane.readNodeCa(node), plane.first['ca.crt']);
  });

  test('gets a new CA one node at a time with two always available, before any Secret changes', async () => {
    const next = plane.createMaterial('second');
    const before = await readPids();
    let down: Set<string> = new Set();
    let maxDown = 0;
    let secretsBeforeNodes = false;
    let isDone = false;
    const watching = (async () => {
      while (!isDone) {
        const readiness = await Promise.all(
          nodes().map(async (node) => ({ node, ready: await plane.isReady(node) })),
        );
        down = new Set(readiness.filter(({ ready }) => !ready).map(({ node }) => node.name));
        maxDown = Math.max(maxDown, down.size);
        const [served, cas] = await Promise.all([
          plane.cluster.readSecretData('dex').catch(() => undefined),
          Promise.all(nodes().map((node) => plane.readNodeCa(node))),
        ]);
        const trusting = cas.every((ca) => ca.includes(next['ca.crt'].trim()));
        if (served?.['tls.crt'] === next['tls.crt'] && !trusting) secretsBeforeNodes = true;
        await new Promise((resolve) => setTimeout(resolve, 300));
      }
    })();
    await rotateTo(plane, next);
    isDone = true;
    await watching;
    assert.equal(maxDown, 1, 'one at a time, and every one of them');
    assert.equal(secretsBeforeNodes, false);
    const cas = await Promise.all(nodes().map((node) => plane.readNodeCa(node)));
    for (const ca of cas) assert.equal(ca, `${next['ca.crt'].trim()}\n${plane.first['ca.crt'].trim()}\n`);
    const currentPids = await readPids();
    assert.ok(
      currentPids.every((pid, i) => pid !== before[i]),
      'every API server is another process',
    );
    await waitUntilFreshTokensAccepted(plane);
    const status = await plane.cluster.readStatus('common');
    assert.deepEqual(
      status.nodes?.map(({ phase }) => phase),
      ['Done', 'Done', 'Done'],
    );
    assert.ok(status.nodes?.every((node) => node.startedAt !== undefined && node.finishedAt !== undefined));
    assert.ok(status.trust?.dropOldAt);
    const first = nodes()[0];
    assert.equal(
      ((await stat(first?.file('etc/kubernetes/pki/ingress-ca.crt') ?? '')).mode & 0o777).toString(8),
      '644',
    );
  });

  test('shows the certificate that each API server and the ingress serve', async () => {
    await waitForCondition('Served', 'True Served');
    const status = await plane.cluster.readStatus('common');
    const files = await Promise.all(
      nodes().map((node) => readFile(node.file('etc/kubernetes/pki/apiserver.crt'), 'utf8')),
    );
    assert.deepEqual(
      status.nodes?.map(({ fingerprint }) => fingerprint),
      files.map(getFingerprint),
    );
    assert.equal(
      status.served?.hosts[0]?.fingerprint,
      getFingerprint((await plane.cluster.readSecretData('ingress'))?.['tls.crt'] ?? ''),
    );
    const output = await runTlsCommand('status');
    for (const [index, file] of files.entries())
      assert.match(
        output,
        new RegExp(`^node-${index + 1} .* Done .* ${getFingerprint(file).slice(0, 12)}$`, 'mu'),
      );
  });

  test('keeps the old CA past its drop time while the ingress serves the old certificate', async () => {
    serve(plane.first);
    await plane.cluster.annotateIngress('common', { 'tls.dropapp.ru/retry': 'now' });
    await waitForCondition('Served', 'False OtherCertificate');
    await plane.cluster.patchIngress('common', { apiServerOIDC: { dropOldCAAfterSeconds: 0 } });
    await waitForCondition('Ready', 'True Rotated');
    for (const node of nodes())
      assert.ok((await plane.readNodeCa(node)).includes(plane.first['ca.crt'].trim()));
    assert.match(await runTlsCommand('plan'), /1 +old-ca .* not while a host serves another certificate/u);
  });

  test('drops the old CA once the ingress serves the source, and still accepts tokens', async () => {
    const pem = await plane.readNodeCa(nodes()[0] as never);
    serve(await plane.cluster.readSecretData('dex'));
    await waitFor(
      'the old CA to go',
      async () => {
        const cas = await Promise.all(nodes().map((node) => plane.readNodeCa(node)));
        return cas.every((ca) => ca.split('BEGIN').length === 2 && pem.startsWith(ca));
      },
      WAIT_OPTIONS,
    );
    await waitForCondition('Ready', 'True Rotated');
    await waitUntilFreshTokensAccepted(plane);
    assert.equal((await plane.cluster.readStatus('common')).trust?.dropOldAt, undefined);
  });

  test('leaves only the backup and inactive working files on a node', async () => {
    for (const node of nodes()) {
      const leftovers = (await node.exec('ls', '/etc/kubernetes/colonnade-tls')).trim().split('\n');
      assert.deepEqual(leftovers, ['deadline', 'last-journal', 'next-ca', 'previous-ca', 'restore.sh']);
      assert.equal((await node.exec('ls', '-A', '/etc/cron.d')).trim(), '');
      assert.equal((await node.exec('ls', '-A', '/etc/kubernetes/manifests')).trim(), 'kube-apiserver.yaml');
    }
  });
});
