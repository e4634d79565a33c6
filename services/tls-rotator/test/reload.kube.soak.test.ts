import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { skipWithoutKube } from '../../../test/support/find-kube.ts';
import { skipWithoutNodes } from '../../../test/support/kube-nodes/network.ts';
import type { TestNode } from '../../../test/support/kube-nodes/nodes.ts';
import { waitFor } from '../../../test/support/wait-for.ts';
import {
  allTakeFreshTokens,
  CONFIG_PATH,
  type ControlPlane,
  rotateTo,
  startControlPlane,
  untilRotated,
} from './control-plane.ts';
import { type Rotator, startRotator } from './support.ts';

const LIMIT = { limitMs: 200_000, everyMs: 200 };
const METRICS_ROLE = '/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/colonnade-tls-rotator-reload';

describe('API servers that reload their authentication configuration', {
  skip: (await skipWithoutKube()) || skipWithoutNodes(),
  timeout: 1_200_000,
}, () => {
  let plane: ControlPlane;
  let rotator: Rotator;
  let one: TestNode;
  let two: TestNode;
  before(async () => {
    plane = await startControlPlane({ count: 2, reload: true });
    [one, two] = plane.plane.nodes as [TestNode, TestNode];
    rotator = await startRotator(plane.kubeconfig, plane.env);
  });
  after(async () => {
    await rotator?.[Symbol.asyncDispose]();
    await plane?.[Symbol.asyncDispose]();
  });

  const reload = (more = {}) => ({
    reload: { enabled: true, configPath: CONFIG_PATH, issuerURL: plane.issuer.url, ...more },
  });
  const until = (type: string, expected: string, message?: RegExp) =>
    plane.cluster.until('common', type, expected, message);
  const nodes = () => [one, two];
  const configOn = (node: TestNode) => readFile(node.file(CONFIG_PATH), 'utf8');
  const pids = () => Promise.all(nodes().map((node) => node.exec('pgrep', '-x', 'kube-apiserver')));
  /** Asks a node's API server directly which configuration it has loaded. */
  const loadedOn = async (node: TestNode) => {
    const text = String(await plane.ask(node, '/metrics'));
    return /authentication_config_controller_last_config_info\{.*hash="sha256:([0-9a-f]{64})"\} 1/u.exec(
      text,
    )?.[1];
  };
  /** An API server loads a file only once it can reach the issuer with it, so it rejects every new file meanwhile. */
  const breakIssuer = () => {
    const stranger = plane.newMaterial('stranger');
    plane.issuer.serve({ cert: stranger['tls.crt'], key: stranger['tls.key'] });
  };
  const repairIssuer = async () => {
    const served = await plane.cluster.textsOf('dex');
    plane.issuer.serve({ cert: served?.['tls.crt'] ?? '', key: served?.['tls.key'] ?? '' });
  };

  test('get the new CA alongside the old one, without a restart', async () => {
    await allTakeFreshTokens(plane);
    const before = await pids();
    await plane.cluster.apply('common', plane.spec(reload()));
    await until('Ready', 'True Rotated');
    const next = plane.newMaterial('second');
    await rotateTo(plane, next);
    for (const node of nodes()) {
      const text = await configOn(node);
      assert.match(text, /^# as an installer has left it\n/u);
      for (const ca of [next['ca.crt'], plane.first['ca.crt']])
        for (const line of ca.trim().split('\n')) assert.ok(text.includes(line), node.name);
      assert.equal(await loadedOn(node), createHash('sha256').update(text).digest('hex'));
    }
    await allTakeFreshTokens(plane);
    assert.deepEqual(await pids(), before);
    const steps = rotator.log().filter(({ msg }) => msg === 'node step');
    assert.deepEqual(
      steps.map(({ node, step }) => `${node} ${step}`),
      ['node-1', 'node-2'].flatMap((node) => ['begin', 'write', 'finish'].map((step) => `${node} ${step}`)),
    );
  });

  test('never get a CA that they cannot parse', async () => {
    const before = await Promise.all(nodes().map(configOn));
    const good = await plane.cluster.textsOf('ingress');
    await plane.cluster.setSecret('ingress', plane.newMaterial('negative', '-5'));
    await until('Degraded', 'True SourceInvalid', /the CA bundle has a negative serial number/u);
    assert.deepEqual(await Promise.all(nodes().map(configOn)), before);
    await plane.cluster.setSecret('ingress', { ...good });
    await until('Ready', 'True Rotated');
  });

  test('are rolled back if they reject the file, and no other node is touched', async () => {
    const [before, other, running] = await Promise.all([configOn(one), configOn(two), pids()]);
    await plane.cluster.change('common', { apiServerOIDC: reload({ timeoutSeconds: 5 }) });
    await until('Ready', 'True Rotated');
    const served = await plane.cluster.textsOf('dex');
    breakIssuer();
    await plane.cluster.setSecret('ingress', plane.newMaterial('rejected'));
    await until('Degraded', 'True RolloutStopped', /^node-1: reload: .*it rejected this one/u);
    assert.equal(await configOn(one), before);
    assert.equal(await loadedOn(one), createHash('sha256').update(before).digest('hex'));
    assert.equal(await configOn(two), other);
    assert.deepEqual(await pids(), running);
    assert.deepEqual(await plane.cluster.textsOf('dex'), served);
    const { nodes: rows } = await plane.cluster.status('common');
    assert.deepEqual(
      rows?.map(({ phase }) => phase),
      ['RolledBack', 'Pending'],
    );
    // Change the source first. Changing only the spec would retry the rejected source with the longer timeout.
    await plane.cluster.setSecret('ingress', plane.newMaterial('after that'));
    await plane.cluster.change('common', { apiServerOIDC: reload({ timeoutSeconds: 180 }) });
    await repairIssuer();
    await until('Ready', 'True Rotated');
    assert.deepEqual(await pids(), running);
  });

  test('move on from a file they do not load to the next source, without a timeout or rollback', async () => {
    const running = await pids();
    breakIssuer();
    await plane.cluster.setSecret('ingress', plane.newMaterial('rejected again'));
    await waitFor(
      'the first to wait',
      async () => (await plane.cluster.status('common')).nodes?.[0]?.phase === 'Reloading',
      LIMIT,
    );
    const refused = await configOn(one);
    const next = plane.newMaterial('meanwhile');
    await plane.cluster.setSecret('ingress', next);
    await waitFor('the next one', async () => (await configOn(one)) !== refused, LIMIT);
    await repairIssuer();
    await untilRotated(plane, next);
    const steps = rotator.log().filter(({ msg, node }) => msg === 'node step' && node === 'node-1');
    assert.deepEqual(
      steps.slice(-5).map(({ step }) => step),
      ['begin', 'write', 'begin', 'write', 'finish'],
    );
    assert.deepEqual(await pids(), running);
  });

  test('are left alone with an explanation if they report no hash, or restarted if that is allowed', async () => {
    const binding = await plane.call('GET', METRICS_ROLE);
    await plane.call('DELETE', METRICS_ROLE);
    const [before, running] = await Promise.all([Promise.all(nodes().map(configOn)), pids()]);
    const next = plane.newMaterial('third');
    await plane.cluster.setSecret('ingress', next);
    await until('Degraded', 'True RolloutStopped', /^node-1: reload: .*is not allowed to read \/metrics/u);
    assert.deepEqual(await Promise.all(nodes().map(configOn)), before);
    await plane.cluster.change('common', { apiServerOIDC: reload({ restartWithoutMetric: true }) });
    await until('Ready', 'True Rotated');
    const now = await pids();
    assert.ok(now.every((pid, i) => pid !== running[i]));
    await allTakeFreshTokens(plane);
    assert.equal(binding.status, 200);
  });
});
