import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { NodeFacts } from './node-facts.ts';
import {
  type ApiServerStateAndGates,
  chooseNextAction,
  hasUnfinishedWork,
  type NodeAction,
  type NodePlan,
} from './node-state-machine.ts';

const PLAN: NodePlan = {
  attempt: 'first',
  target: 'new',
  keyTarget: undefined,
  minWaitMs: 20_000,
  goneTimeoutMs: 90_000,
  readyTimeoutMs: 120_000,
  file: '/etc/kubernetes/authentication.yaml',
  reload: { timeoutMs: 180_000, otherwiseRestart: false },
};
const CONTEXT: ApiServerStateAndGates = {
  ready: true,
  gate: 'it is the only node',
  gateReload: undefined,
  loaded: 'old',
};

/** A node whose API server reloads its configuration a minute after it changes, unless it rejects the file. */
class ReloadingNode {
  nowMs = 0;
  ca = { hash: 'old', atMs: -1_000_000 };
  journal: NodeFacts['journal'];
  loaded: string | undefined = 'old';
  backupHash = '';
  steps: string[] = [];
  readonly rejectedHash: string;

  constructor(rejectedHash = '-') {
    this.rejectedHash = rejectedHash;
  }

  facts(): NodeFacts {
    return {
      ca: { hash: this.ca.hash, ageMs: this.nowMs - this.ca.atMs },
      keyHash: undefined,
      manifest: { where: 'in-place', ageMs: 5_000_000 },
      processes: [{ id: 'p', ageMs: 6_000_000 }],
      armed: false,
      journal: this.journal,
    };
  }

  next(plan = PLAN): NodeAction {
    return chooseNextAction(this.facts(), plan, { ...CONTEXT, loaded: this.loaded });
  }

  apply(action: NodeAction): void {
    this.steps.push(action.do);
    if (action.do === 'begin') {
      if (this.journal === undefined) this.backupHash = this.ca.hash;
      this.journal = action.journal;
    } else if (action.do === 'roll-back') this.journal = action.journal;
    else if (action.do === 'write')
      this.ca = { hash: action.which === 'target' ? PLAN.target : this.backupHash, atMs: this.nowMs };
    else if (action.do === 'finish') this.journal = undefined;
    else if (action.do === 'wait') this.steps.pop();
    this.nowMs += 10_000;
    if (this.nowMs - this.ca.atMs >= 60_000 && this.ca.hash !== this.rejectedHash) this.loaded = this.ca.hash;
  }
}

function run(node: ReloadingNode, plan = PLAN): NodeAction {
  for (let step = 0; step < 200; step += 1) {
    const action = node.next(plan);
    if (action.do === 'nothing' || action.do === 'fail') return action;
    node.apply(action);
    if (action.do === 'finish' && action.failure !== undefined) return action;
  }
  throw new Error(`it never finishes: ${node.steps.slice(-10).join(' ')}`);
}

describe('a node whose API server reloads the file', () => {
  test('is written and verified without a restart, even if it is the only node', () => {
    const node = new ReloadingNode();
    assert.deepEqual(run(node), { do: 'nothing' });
    assert.deepEqual(node.steps, ['begin', 'write', 'finish']);
  });

  test('reaches the same state no matter when the rotator is killed', () => {
    for (const crashAfter of [1, 2, 3]) {
      const node = new ReloadingNode();
      for (let step = 0; step < crashAfter; step += 1) node.apply(node.next());
      assert.equal(hasUnfinishedWork(node.facts()), true);
      assert.deepEqual(run(node), { do: 'nothing' });
      assert.equal(node.loaded, 'new');
    }
  });

  test('is rolled back if it rejects the file', () => {
    const node = new ReloadingNode('new');
    const last = run(node);
    assert.match(
      JSON.stringify(last),
      /"do":"finish","failure":\{"step":"reload","output":".*rejected this one/u,
    );
    assert.equal(node.ca.hash, 'old');
    assert.deepEqual(node.steps, ['begin', 'write', 'roll-back', 'write', 'finish']);
  });

  test('is not done until its API server loads the file, even if someone else wrote it', () => {
    const node = new ReloadingNode('new');
    node.ca.hash = 'new';
    assert.equal(node.next().do, 'begin');
    node.loaded = 'new';
    assert.equal(node.next().do, 'nothing');
  });

  test('is left alone if it reports no hash, or restarted if that is allowed', () => {
    const node = new ReloadingNode();
    node.loaded = undefined;
    const stop = node.next();
    assert.match(JSON.stringify(stop), /"do":"fail","step":"reload","reason":".*restartWithoutMetric/u);
    const plan = { ...PLAN, reload: { timeoutMs: 1, otherwiseRestart: true } };
    const waitAction = chooseNextAction(node.facts(), plan, { ...CONTEXT, loaded: undefined });
    assert.deepEqual(waitAction, {
      do: 'wait',
      phase: 'Waiting',
      reason: 'it is the only node',
      isGated: true,
    });
    const beginAction = chooseNextAction(node.facts(), plan, {
      ...CONTEXT,
      gate: undefined,
      loaded: undefined,
    });
    assert.equal(beginAction.do === 'begin' && beginAction.journal.apply, 'restart');
    node.apply(beginAction);
    // If the metric appears after work has started, the node still gets a restart.
    node.loaded = 'old';
    assert.equal(chooseNextAction(node.facts(), plan, { ...CONTEXT, gate: undefined }).do, 'arm');
  });

  test('times out without a restart if it stops reporting its hash during the wait', () => {
    const node = new ReloadingNode('new');
    for (const _ of ['begin', 'write']) node.apply(node.next());
    node.loaded = undefined;
    const plan = { ...PLAN, reload: { timeoutMs: 180_000, otherwiseRestart: true } };
    const context = { ...CONTEXT, gate: undefined, loaded: undefined };
    assert.equal(chooseNextAction(node.facts(), plan, context).do, 'wait');
    node.nowMs += 200_000;
    assert.equal(chooseNextAction(node.facts(), plan, context).do, 'roll-back');
  });
});
