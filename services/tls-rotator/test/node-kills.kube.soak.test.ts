import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { skipWithoutKube } from '@colonnade/test-support/find-kube';
import { skipWithoutNodes } from '@colonnade/test-support/kube-nodes/network';
import type { TestNode } from '@colonnade/test-support/kube-nodes/nodes';
import { createRandom } from '@colonnade/test-support/random';
import { type TempDir, tempDir } from '@colonnade/test-support/temp';
import { type ControlPlane, startControlPlane } from '@colonnade/test-support/tls-rotator/control-plane';
import { type RotatorProcess, startRotatorProcess } from '@colonnade/test-support/tls-rotator/harness';
import { waitFor } from '@colonnade/test-support/wait-for';

const SEED = 7;
const WAIT_OPTIONS = { limitMs: 200_000, everyMs: 400 };
const MAX_KILLS = 20;

describe('a rotator whose process is killed', {
  skip: (await skipWithoutKube()) || skipWithoutNodes(),
  timeout: 1_200_000,
}, () => {
  let dir: TempDir;
  let plane: ControlPlane;
  let node1: TestNode;
  let node2: TestNode;
  let rotator: RotatorProcess;
  before(async () => {
    dir = await tempDir('kills');
    plane = await startControlPlane({ count: 2, standIn: true });
    [node1, node2] = plane.plane.nodes as [TestNode, TestNode];
    await start();
    await plane.cluster.createIngress('common', plane.spec());
    await waitUntilReady();
  });
  after(async () => {
    await rotator?.[Symbol.asyncDispose]();
    await plane?.[Symbol.asyncDispose]();
    await dir?.[Symbol.asyncDispose]();
  });

  const start = async () => {
    rotator = await startRotatorProcess(plane.kubeconfig, { dir: dir.path, env: plane.env });
  };
  const waitUntilReady = () =>
    waitFor(
      'Ready',
      async () => {
        const condition = await plane.cluster.readCondition('common', 'Ready');
        if (condition === 'True Rotated') return true;
        throw new Error(`${condition}: ${JSON.stringify(await plane.cluster.readStatus('common'))}`);
      },
      WAIT_OPTIONS,
    );
  const isServed = async (crt: string) => (await plane.cluster.readSecretData('dex'))?.['tls.crt'] === crt;
  const readPids = () =>
    Promise.all([node1, node2].map((node) => node.exec('pgrep', '-x', 'kube-apiserver').catch(() => '')));
  /** Lists each node's working files, except the journal of its last finished work. */
  const listWorkFiles = () =>
    Promise.all(
      [node1, node2].map((node) =>
        node.exec('ls', '-A', '--ignore=last-journal', '/etc/kubernetes/colonnade-tls').catch(() => ''),
      ),
    );
  const readSteps = async () =>
    (await rotator.log()).flatMap(({ msg, node, step }) => (msg === 'node step' ? [`${node} ${step}`] : []));
  /** Kills the rotator as soon as it logs this step. */
  const killAfter = async (step: string) => {
    await waitFor(step, async () => (await readSteps()).includes(step), { limitMs: 200_000, everyMs: 5 });
    await rotator.kill();
  };

  /** Tracks the largest number of API servers that were down at once. */
  const watchDowntime = () => {
    const state = { maxDown: 0, isDone: false };
    const done = (async () => {
      while (!state.isDone) {
        const readiness = await Promise.all([node1, node2].map((node) => plane.isReady(node)));
        state.maxDown = Math.max(state.maxDown, readiness.filter((isReady) => !isReady).length);
        await sleep(200);
      }
    })();
    return {
      async end() {
        state.isDone = true;
        await done;
        return state.maxDown;
      },
    };
  };

  test('after any step has its rotation finished by its successor, one API server at a time', async () => {
    const random = createRandom(SEED);
    const next = plane.createMaterial('second');
    const before = await readPids();
    const downtime = watchDowntime();
    await plane.cluster.setSecret('ingress', next);
    const killed = new Set<string>();
    for (let kills = 0; kills < MAX_KILLS; kills += 1) {
      const progress = await waitFor(
        'a step, or the end',
        async () => {
          const steps = await readSteps();
          return steps.length > 0 || (await isServed(next['tls.crt'])) ? steps : undefined;
        },
        { limitMs: 200_000, everyMs: 20 },
      );
      if (progress.length === 0) break;
      // The kill lands either between two steps or during the next one.
      await sleep(random.below(300));
      killed.add((await readSteps()).at(-1) ?? '');
      await rotator.kill();
      await start();
    }
    assert.ok(killed.size >= 6, `killed after ${[...killed].join(', ')}`);
    await waitFor('the Secret', () => isServed(next['tls.crt']), WAIT_OPTIONS);
    await waitUntilReady();
    assert.equal(await downtime.end(), 1);
    const currentPids = await readPids();
    assert.ok(currentPids.every((pid, i) => pid !== '' && pid !== before[i]));
    for (const leftovers of await listWorkFiles())
      assert.doesNotMatch(leftovers, /journal|kube-apiserver\.yaml/u);
    for (const node of [node1, node2]) {
      assert.ok((await plane.readNodeCa(node)).startsWith(next['ca.crt'].trim()));
      assert.equal(await plane.fetchFromNode(node, '/loaded-ca'), await plane.readNodeCa(node));
    }
    assert.deepEqual(
      (await plane.cluster.readStatus('common')).nodes?.map(({ phase }) => phase),
      ['Done', 'Done'],
    );
  });

  test('has its node finished by its successor, even if apiServerOIDC was disabled in between', async () => {
    const next = plane.createMaterial('third');
    const before = await readPids();
    await plane.cluster.setSecret('ingress', next);
    await killAfter('node-1 write');
    await plane.cluster.patchIngress('common', { apiServerOIDC: { enabled: false } });
    await start();
    await waitFor(
      'the journal to go',
      async () => !(await listWorkFiles())[0]?.includes('journal'),
      WAIT_OPTIONS,
    );
    await waitUntilReady();
    const currentPids = await readPids();
    assert.notEqual(currentPids[0], before[0], 'it was written, so it was restarted');
    assert.equal(currentPids[1], before[1], 'no other was begun');
    await plane.cluster.patchIngress('common', { apiServerOIDC: { enabled: true } });
    await waitFor(
      'the other',
      async () => (await plane.readNodeCa(node2)).startsWith(next['ca.crt'].trim()),
      WAIT_OPTIONS,
    );
    await waitUntilReady();
  });

  test('has its deleted IngressTLS kept until the unreachable node is back and finished', async () => {
    await plane.cluster.setSecret('ingress', plane.createMaterial('fourth'));
    await killAfter('node-1 write');
    await node1.kill();
    await start();
    await waitFor(
      'it to be known as away',
      async () => (await plane.cluster.readStatus('common')).nodes?.[0]?.phase === 'Unreachable',
      WAIT_OPTIONS,
    );
    await plane.cluster.removeIngress('common');
    await waitFor(
      'the deletion to wait',
      async () => (await rotator.log()).some(({ msg }) => String(msg).startsWith('deletion is waiting')),
      WAIT_OPTIONS,
    );
    assert.ok(await plane.cluster.hasIngress('common'));
    await node1.start();
    await waitFor('its end', async () => !(await plane.cluster.hasIngress('common')), WAIT_OPTIONS);
    assert.doesNotMatch((await listWorkFiles())[0] ?? '', /journal/u);
  });
});
