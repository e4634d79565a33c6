import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { skipWithoutNodes } from '@colonnade/test-support/kube-nodes/network';
import type { TestNode } from '@colonnade/test-support/kube-nodes/nodes';
import {
  CONFIG_PATH,
  type ControlPlane,
  rotateTo,
  startControlPlane,
  waitUntilFreshTokensAccepted,
  waitUntilRotated,
} from '@colonnade/test-support/tls-rotator/control-plane';
import { startRotator, type TestRotator } from '@colonnade/test-support/tls-rotator/harness';
import { waitFor } from '@colonnade/test-support/wait-for';

const WAIT_OPTIONS = { limitMs: 200_000, everyMs: 200 };
const METRICS_ROLE = '/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/colonnade-tls-rotator-reload';

describe('API servers that reload their authentication configuration', {
  skip: (await skipWithoutKube()) || skipWithoutNodes(),
  timeout: 1_200_000,
}, () => {
  let plane: ControlPlane;
  let rotator: TestRotator;
  let node1: TestNode;
  let node2: TestNode;
  before(async () => {
    plane = await startControlPlane({ count: 2, reload: true });
    [node1, node2] = plane.plane.nodes as [TestNode, TestNode];
    rotator = await startRotator(plane.kubeconfig, plane.env);
  });
  after(async () => {
    await rotator?.[Symbol.asyncDispose]();
    await plane?.[Symbol.asyncDispose]();
  });

  const buildReloadSpec = (overrides = {}) => ({
    reload: { enabled: true, configPath: CONFIG_PATH, issuerURL: plane.issuer.url, ...overrides },
  });
  const waitForCondition = (type: string, expected: string, message?: RegExp) =>
    plane.cluster.waitForCondition('common', type, expected, message);
  const nodes = () => [node1, node2];
  const readNodeConfig = (node: TestNode) => readFile(node.file(CONFIG_PATH), 'utf8');
  const readPids = () => Promise.all(nodes().map((node) => node.exec('pgrep', '-x', 'kube-apiserver')));
  /** Asks a node's API server directly which configuration it has loaded. */
  const fetchLoadedHash = async (node: TestNode) => {
    const text = String(await plane.fetchFromNode(node, '/metrics'));
    return /authentication_config_controller_last_config_info\{.*hash="sha256:([0-9a-f]{64})"\} 1/u.exec(
      text,
    )?.[1];
  };
  /** An API server loads a file only once it can reach the issuer with it, so it rejects every new file meanwhile. */
  const breakIssuer = () => {
    const untrusted = plane.createMaterial('stranger');
    plane.issuer.serve({ cert: untrusted['tls.crt'], key: untrusted['tls.key'] });
  };
  const repairIssuer = async () => {
    const served = await plane.cluster.readSecretData('dex');
    plane.issuer.serve({ cert: served?.['tls.crt'] ?? '', key: served?.['tls.key'] ?? '' });
  };

  test('get the new CA alongside the old one, without a restart', async () => {
    await waitUntilFreshTokensAccepted(plane);
    const before = await readPids();
    await plane.cluster.createIngress('common', plane.spec(buildReloadSpec()));
    await waitForCondition('Ready', 'True Rotated');
    const next = plane.createMaterial('second');
    await rotateTo(plane, next);
    for (const node of nodes()) {
      const text = await readNodeConfig(node);
      assert.match(text, /^# as an installer has left it\n/u);
      for (const ca of [next['ca.crt'], plane.first['ca.crt']])
        for (const line of ca.trim().split('\n')) assert.ok(text.includes(line), node.name);
      assert.equal(await fetchLoadedHash(node), createHash('sha256').update(text).digest('hex'));
    }
    await waitUntilFreshTokensAccepted(plane);
    assert.deepEqual(await readPids(), before);
    const steps = rotator.log().filter(({ msg }) => msg === 'node step');
    assert.deepEqual(
      steps.map(({ node, step }) => `${node} ${step}`),
      ['node-1', 'node-2'].flatMap((node) => ['begin', 'write', 'finish'].map((step) => `${node} ${step}`)),
    );
  });

  test('never get a CA that they cannot parse', async () => {
    const before = await Promise.all(nodes().map(readNodeConfig));
    const validSource = await plane.cluster.readSecretData('ingress');
    await plane.cluster.setSecret('ingress', plane.createMaterial('negative', '-5'));
    await waitForCondition('Degraded', 'True SourceInvalid', /the CA bundle has a negative serial number/u);
    assert.deepEqual(await Promise.all(nodes().map(readNodeConfig)), before);
    await plane.cluster.setSecret('ingress', { ...validSource });
    await waitForCondition('Ready', 'True Rotated');
  });

  test('are rolled back if they reject the file, and no other node is touched', async () => {
    const [before, otherConfig, running] = await Promise.all([
      readNodeConfig(node1),
      readNodeConfig(node2),
      readPids(),
    ]);
    await plane.cluster.patchIngress('common', { apiServerOIDC: buildReloadSpec({ timeoutSeconds: 5 }) });
    await waitForCondition('Ready', 'True Rotated');
    const served = await plane.cluster.readSecretData('dex');
    breakIssuer();
    await plane.cluster.setSecret('ingress', plane.createMaterial('rejected'));
    await waitForCondition('Degraded', 'True RolloutStopped', /^node-1: reload: .*it rejected this one/u);
    assert.equal(await readNodeConfig(node1), before);
    assert.equal(await fetchLoadedHash(node1), createHash('sha256').update(before).digest('hex'));
    assert.equal(await readNodeConfig(node2), otherConfig);
    assert.deepEqual(await readPids(), running);
    assert.deepEqual(await plane.cluster.readSecretData('dex'), served);
    const { nodes: rows } = await plane.cluster.readStatus('common');
    assert.deepEqual(
      rows?.map(({ phase }) => phase),
      ['RolledBack', 'Pending'],
    );
    // Change the source first. Changing only the spec would retry the rejected source with the longer timeout.
    await plane.cluster.setSecret('ingress', plane.createMaterial('after that'));
    await plane.cluster.patchIngress('common', { apiServerOIDC: buildReloadSpec({ timeoutSeconds: 180 }) });
    await repairIssuer();
    await waitForCondition('Ready', 'True Rotated');
    assert.deepEqual(await readPids(), running);
  });

  test('move on from a file they do not load to the next source, without a timeout or rollback', async () => {
    const running = await readPids();
    breakIssuer();
    await plane.cluster.setSecret('ingress', plane.createMaterial('rejected again'));
    await waitFor(
      'the first to wait',
      async () => (await plane.cluster.readStatus('common')).nodes?.[0]?.phase === 'Reloading',
      WAIT_OPTIONS,
    );
    const refused = await readNodeConfig(node1);
    const next = plane.createMaterial('meanwhile');
    await plane.cluster.setSecret('ingress', next);
    await waitFor('the next one', async () => (await readNodeConfig(node1)) !== refused, WAIT_OPTIONS);
    await repairIssuer();
    await waitUntilRotated(plane, next);
    const steps = rotator.log().filter(({ msg, node }) => msg === 'node step' && node === 'node-1');
    assert.deepEqual(
      steps.slice(-5).map(({ step }) => step),
      ['begin', 'write', 'begin', 'write', 'finish'],
    );
    assert.deepEqual(await readPids(), running);
  });

  test('are left alone with an explanation if they report no hash, or restarted if that is allowed', async () => {
    const binding = await plane.call('GET', METRICS_ROLE);
    await plane.call('DELETE', METRICS_ROLE);
    const [before, running] = await Promise.all([Promise.all(nodes().map(readNodeConfig)), readPids()]);
    const next = plane.createMaterial('third');
    await plane.cluster.setSecret('ingress', next);
    await waitForCondition(
      'Degraded',
      'True RolloutStopped',
      /^node-1: reload: .*is not allowed to read \/metrics/u,
    );
    assert.deepEqual(await Promise.all(nodes().map(readNodeConfig)), before);
    await plane.cluster.patchIngress('common', {
      apiServerOIDC: buildReloadSpec({ restartWithoutMetric: true }),
    });
    await waitForCondition('Ready', 'True Rotated');
    const currentPids = await readPids();
    assert.ok(currentPids.every((pid, i) => pid !== running[i]));
    await waitUntilFreshTokensAccepted(plane);
    assert.equal(binding.status, 200);
  });
});
