import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { createServer } from 'node:tls';
import {
  createBundledCli,
  type TestCli,
  testSteps,
  writePrivateFile,
} from '@colonnade/test-support/cli/harness';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { startHealthApi } from '@colonnade/test-support/health';
import { type Kube, startKube } from '@colonnade/test-support/kube';
import { createTestCa } from '@colonnade/test-support/pki';
import { type RealBus, startRealBus } from '@colonnade/test-support/real-bus';
import { skipWithout } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import {
  applyManifests,
  type ClusterAdmin,
  createClusterAdmin,
  startRotator,
  type TestRotator,
  writeRestrictedKubeconfig,
} from '@colonnade/test-support/tls-rotator/harness';
import { waitFor } from '@colonnade/test-support/wait-for';
import { TLS_STEPS } from './steps/tls.ts';

const skip = (await skipWithoutKube()) || (await skipWithout('nats'));

describe('commands that query tls-rotator', { skip }, () => {
  const resources = new AsyncDisposableStack();
  let cluster: ClusterAdmin;
  let kube: Kube;
  let bus: RealBus;
  let cli: TestCli;
  let rotator: TestRotator;
  before(async () => {
    const dir = resources.use(await tempDir('cli-tls'));
    bus = resources.use(await startRealBus());
    kube = resources.use(await startKube());
    await applyManifests(kube.call);
    cluster = createClusterAdmin(kube.call);
    const ca = createTestCa(dir.path, 'ca');
    const notAfter = new Date(Date.now() + 10 * 86_400_000).toISOString().replaceAll(/[-:T]|\.\d+/gu, '');
    const leaf = ca.issue('ingress', { names: ['DNS:shop.test'], notAfter });
    for (const name of ['ingress', 'shop', 'other', 'bare']) await cluster.createNamespace(name);
    const texts = { 'tls.crt': leaf.cert, 'tls.key': leaf.key };
    await cluster.createSecret('ingress', { ...texts, 'ca.crt': ca.cert });
    await cluster.createSecret('shop', texts);
    await cluster.createSecret('other', { 'tls.crt': 'old', 'tls.key': 'old' });
    rotator = resources.use(
      await startRotator(await writeRestrictedKubeconfig(kube, dir.path), {
        NATS_URL: bus.nats.url,
        NATS_NKEY_SEED: bus.getNkeySeed('tls-rotator'),
      }),
    );
    const spec = { sourceSecretRef: { namespace: 'ingress', name: 'ingress-tls' }, createIfMissing: true };
    const ingress = resources.use(createServer(leaf, (socket) => socket.destroy()));
    await once(ingress.listen(0, '127.0.0.1'), 'listening');
    const verify = {
      hosts: ['shop.test'],
      address: '127.0.0.1',
      port: (ingress.address() as AddressInfo).port,
    };
    await cluster.createIngress('common', { ...spec, namespaces: ['shop'], verify });
    await cluster.waitForCondition('common', 'Served', 'True Served');
    await cluster.createIngress('held', { ...spec, namespaces: ['bare', 'other'], paused: true });
    for (const [name, reason] of [
      ['common', 'True Rotated'],
      ['held', 'False Paused'],
    ] as const)
      await waitFor(reason, async () => (await cluster.readCondition(name, 'Ready')) === reason, {
        limitMs: 60_000,
      });
    cli = resources.use(await createBundledCli());
    cli.env.COLONNADE_NATS_URL = bus.nats.url;
    cli.env.COLONNADE_NATS_NKEY_FILE = await writePrivateFile(
      cli.dir,
      'operator',
      bus.getNkeySeed('operator'),
    );
    await waitFor(
      'the rotator on the bus',
      async () => (await cli.pipe(['tls', 'status', 'common'])).code === 0,
    );
  });
  after(() => resources.disposeAsync());

  testSteps(() => cli, TLS_STEPS);

  test('plan writes nothing', async () => {
    assert.equal(await cluster.readSecretData('bare'), undefined);
    assert.equal((await cluster.readSecretData('other'))?.['tls.crt'], 'old');
  });

  test('health reports a source that expires soon, and a rotation whose source is not allowed', async () => {
    const sourceSecretRef = { namespace: 'bare', name: 'ingress-tls' };
    await cluster.createIngress('refused', { sourceSecretRef, namespaces: ['default'] });
    await using health = await startHealthApi(bus);
    await health.waitForFinding('ingress_certificate', /The certificate common expires within 10 days/u);
    await health.waitForFinding(
      'rotation',
      /The rotation of refused needs attention: NotAllowed\. .*kubectl edit/u,
    );
  });

  test('an unknown IngressTLS exits with 3', async () => {
    for (const words of [['status'], ['plan']])
      assert.equal((await cli.pipe(['tls', ...words, 'nobody'])).code, 3, words.join());
  });

  test('status and health say that they are out of date while Kubernetes is down', async () => {
    await using health = await startHealthApi(bus);
    await kube.stopApiserver(1000);
    const { code, stdout, stderr } = await cli.pipe(['tls', 'status', 'common']);
    assert.equal(code, 8, stderr);
    assert.match(stdout, /Rotated/u);
    assert.match(
      stderr,
      /may be out of date, because tls-rotator cannot read the current state from Kubernetes/u,
    );
    assert.match(
      (await cli.pipe(['tls', 'status', '--json'])).stdout,
      /"outdated": ?"tls-rotator cannot read/u,
    );
    assert.equal((await cli.pipe(['tls', 'status', 'nobody'])).code, 6, 'it may exist by now');
    await health.waitForFinding('unknown', /current state of the rotations.*cannot reach Kubernetes/u);
  });

  test('status reports a stopped rotator only if one is expected, and tls reports that none responds', async () => {
    const listMissingServices = async (...args: string[]) => {
      const { stdout } = await cli.pipe(['status', '--json', ...args]);
      return (JSON.parse(stdout) as { missing: string[] }).missing.includes('tls-rotator');
    };
    // Run at least one service, because a bus with no services causes a different error.
    const sink = await bus.connectAs('audit-sink');
    resources.use(await sink.serve({ name: 'audit-sink', version: '0.1.0', description: 'stands in' }, []));
    assert.equal(await listMissingServices('--expect', 'tls-rotator'), false);
    await rotator.service[Symbol.asyncDispose]();
    assert.equal(await listMissingServices('--expect', 'tls-rotator'), true);
    assert.equal(await listMissingServices(), false);
    const { code, stderr } = await cli.pipe(['tls', 'status']);
    assert.equal(code, 6, stderr);
  });
});
