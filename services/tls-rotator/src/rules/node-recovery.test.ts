import assert from 'node:assert/strict';
import { test } from 'node:test';
import { generatedCases } from '../../../../test/support/generated-cases.ts';
import { fc } from '../../../../test/support/property.ts';
import { FAULTS, KUBEADM, ModelNode } from '../../test/model-node.ts';
import { addStarts, isCrashLoop, NO_STARTS } from './crash-loop.ts';
import type { Journal } from './node-facts.ts';
import { type NodePlan, nextAction } from './node-machine.ts';

const PLAN: NodePlan = {
  attempt: 'first',
  target: 'new',
  keyTarget: undefined,
  minWaitMs: 20_000,
  goneTimeoutMs: 120_000,
  readyTimeoutMs: 300_000,
};
const RELOAD: NodePlan = { ...PLAN, reload: { timeoutMs: 180_000, otherwiseRestart: false } };
const retryOf = (plan: NodePlan): NodePlan => ({ ...plan, attempt: 'second', stoppedAttempt: plan.attempt });

/**
 * Works on a node for up to an hour of its time.
 * @param meanwhile called before each step. It returns true if the rotator has been replaced by a new one.
 * @returns `done`, `waiting`, or the message of a stopped rollout
 */
function roll(node: ModelNode, plan: NodePlan, meanwhile = (_step: number) => false): string {
  let starts = NO_STARTS;
  for (let step = 0; step < 1800; step += 1) {
    if (meanwhile(step)) starts = NO_STARTS;
    const facts = node.facts();
    starts = addStarts(starts, facts);
    const action = nextAction(facts, plan, { ...node.probe(), isCrashLoop: isCrashLoop(starts, facts) });
    if (action.do === 'nothing') return 'done';
    if (action.do === 'fail') return checked(`${action.step}: ${action.reason}`, node);
    const failure = action.do === 'finish' ? action.failure : undefined;
    const message = failure && checked(`${failure.step}: ${failure.output}`, node);
    node.apply(action);
    if (message !== undefined) return message;
    if (action.do === 'finish' && facts.journal?.phase === 'forward') return 'done';
    if (action.do !== 'wait') starts = NO_STARTS;
  }
  return 'waiting';
}

function checked(message: string, node: ModelNode): string {
  assert.match(message, /The old CA was restored|was not changed/u);
  assert.deepEqual([node.ca.hash, node.manifest.isParked], ['old', false], message);
  if (message.includes('the API server is ready')) assert.ok(node.isReady(), message);
  assert.match(message, /kubelet|log|\/manifests\/backup|another file|restartWithoutMetric/u);
  assert.ok(message.length < 600, 'the remedy is appended after 600 characters');
  return message;
}

test('whatever stops a rollout, the message is true, and one retry completes it once the cause is fixed', () => {
  const at = fc.integer({ min: 0, max: 60 });
  const cases = fc.record({
    faults: fc.array(fc.tuple(at, fc.constantFrom(...FAULTS)), { maxLength: 3 }),
    kills: fc.array(fc.tuple(at, fc.constantFrom(0, 30_000, 400_000)), { maxLength: 3 }),
    reloads: fc.boolean(),
    canAnnotate: fc.boolean(),
    stopMs: fc.constantFrom(0, 30_000, 61_000),
    crashMs: fc.constantFrom(250, 20_000),
    retryAfterMs: fc.constantFrom(0, 600_000),
  });
  const property = fc.property(cases, ({ faults, kills, reloads, canAnnotate, retryAfterMs, ...times }) => {
    const node = Object.assign(new ModelNode({ ...KUBEADM, ...times }), { reloads, canAnnotate });
    const plan = reloads ? RELOAD : PLAN;
    const end = roll(node, plan, (step) => {
      for (const [when, fault] of faults) if (when === step) node.faults.add(fault);
      const kill = kills.find(([when]) => when === step);
      node.pass(kill?.[1] ?? 0);
      return kill !== undefined;
    });
    if (end === 'waiting') assert.equal(node.journal, undefined, 'only an untouched node may wait forever');
    if (end !== 'done') {
      node.faults.clear();
      node.pass(250 + retryAfterMs);
      assert.equal(roll(node, end === 'waiting' ? plan : retryOf(plan)), 'done', `after "${end}"`);
    }
    assert.deepEqual([node.process?.loaded, node.ca.hash, node.isReady()], ['new', 'new', true]);
  });
  fc.assert(property, { numRuns: generatedCases(6000) });
});

test('a CA that crashes the API server costs at most two minutes on the simulated clock, each time', () => {
  const node = new ModelNode();
  node.faults.add('the new CA crashes it');
  for (const plan of [PLAN, retryOf(PLAN)]) {
    node.downMs = 0;
    assert.match(roll(node, plan), /^start: the API server keeps crashing\. The old CA was restored/u);
    assert.ok(node.downMs <= 120_000, `${node.downMs} ms`);
  }
});

test('a failed attempt is not repeated, even if the status never recorded it', () => {
  const node = new ModelNode();
  node.faults.add('the new CA crashes it');
  const [message, downMs] = [roll(node, PLAN), node.downMs];
  assert.deepEqual([roll(node, PLAN), node.downMs], [message, downMs]);
});

test('a slow start is not a crash loop, even after two crashes', () => {
  assert.equal(roll(new ModelNode({ ...KUBEADM, noticeMs: 120_000, readyMs: 170_000 }), PLAN), 'done');
  const node = new ModelNode({ ...KUBEADM, crashMs: 20_000, readyMs: 200_000 });
  node.faults.add('every start crashes');
  const recover = () => node.process?.id === 'start 2' && node.faults.delete('every start crashes') && false;
  assert.equal(roll(node, PLAN, recover), 'done');
  assert.equal(node.process?.id, 'start 3');
});

test('a rollback outlasts the back-off if the manifest cannot be annotated', () => {
  const node = Object.assign(new ModelNode(), { canAnnotate: false });
  node.faults.add('the new CA crashes it');
  assert.match(roll(node, { ...PLAN, readyTimeoutMs: 40_000 }), /the API server is ready/u);
});

test('a node is not done while its process reads another file, whatever the manifest says', () => {
  for (const plan of [PLAN, RELOAD]) {
    const node = new ModelNode();
    node.ca.hash = 'new';
    const facts = { ...node.facts(), processes: [{ id: 'p', ageMs: 1, unread: 'it reads another file' }] };
    const around = { ...node.probe(), loaded: 'new' };
    const action = nextAction(facts, plan, around);
    assert.equal(action.do, plan === PLAN ? 'begin' : 'fail');
    const journal = { ...RELEASED, apply: plan === PLAN ? 'restart' : 'reload' } as const;
    assert.equal(nextAction({ ...facts, journal }, plan, around).do, 'roll-back');
  }
});

test('a rollback keeps a file that an operator has repaired', () => {
  const node = new ModelNode();
  node.note({ ...RELEASED, phase: 'back', attempt: 'first', failure: { step: 'stop', output: 'it failed' } });
  node.ca.hash = 'repaired';
  assert.match(
    JSON.stringify(nextAction(node.facts(), PLAN, node.probe())),
    /"finish".*neither the old nor/u,
  );
});

/** A journal as 0.4.0 wrote it. */
const RELEASED: Journal = {
  version: 1,
  phase: 'forward',
  target: 'new',
  previous: 'old',
  oldProcesses: ['first'],
  parks: 0,
  apply: 'restart',
  file: '/etc/kubernetes/pki/ingress-ca.crt',
};

test('work that 0.4.0 left on a node is finished, reported or retried', () => {
  const failure = { step: 'stop', output: 'the old API server did not exit' };
  const stuck: Journal = { ...RELEASED, phase: 'back', parks: 2, failure };
  const reported = /^stop: the old API server did not exit\. The old CA was restored/u;
  for (const [journal, plan, end] of [
    [RELEASED, PLAN, /^done$/u],
    [stuck, PLAN, reported],
    [stuck, { ...PLAN, stoppedAttempt: PLAN.attempt }, reported],
    [stuck, retryOf(PLAN), /^done$/u],
    [{ ...stuck, target: 'an earlier source' }, PLAN, /^done$/u],
  ] as const) {
    const node = new ModelNode();
    node.note(journal);
    assert.match(roll(node, plan), end);
  }
});
