import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { fc } from '@colonnade/test-support/property';
import { KUBEADM_TIMINGS, ModelNode, NODE_FAULTS } from '@colonnade/test-support/tls-rotator/model-node';
import { addApiServerStarts, isCrashLoop, NO_STARTS } from './crash-loop.ts';
import type { NodeJournal } from './node-facts.ts';
import { chooseNextAction, type NodePlan } from './node-state-machine.ts';

const PLAN: NodePlan = {
  attempt: 'first',
  target: 'new',
  keyTarget: undefined,
  minWaitMs: 20_000,
  goneTimeoutMs: 120_000,
  readyTimeoutMs: 300_000,
};
const RELOAD: NodePlan = { ...PLAN, reload: { timeoutMs: 180_000, otherwiseRestart: false } };
const toRetryPlan = (plan: NodePlan): NodePlan => ({
  ...plan,
  attempt: 'second',
  stoppedAttempt: plan.attempt,
});

/**
 * Works on a node for up to an hour of its time.
 * @param onStep called before each step. It returns true if the rotator has been replaced by a new one.
 * @returns `done`, `waiting`, or the message of a stopped rollout
 */
function roll(node: ModelNode, plan: NodePlan, onStep = (_step: number) => false): string {
  let starts = NO_STARTS;
  for (let step = 0; step < 1800; step += 1) {
    if (onStep(step)) starts = NO_STARTS;
    const facts = node.facts();
    starts = addApiServerStarts(starts, facts);
    const action = chooseNextAction(facts, plan, {
      ...node.probe(),
      isCrashLoop: isCrashLoop(starts, facts),
    });
    if (action.do === 'nothing') return 'done';
    if (action.do === 'fail') return assertStopMessage(`${action.step}: ${action.reason}`, node);
    const failure = action.do === 'finish' ? action.failure : undefined;
    const message = failure && assertStopMessage(`${failure.step}: ${failure.output}`, node);
    node.apply(action);
    if (message !== undefined) return message;
    if (action.do === 'finish' && facts.journal?.phase === 'forward') return 'done';
    if (action.do !== 'wait') starts = NO_STARTS;
  }
  return 'waiting';
}

function assertStopMessage(message: string, node: ModelNode): string {
  assert.match(message, /The old CA was restored|was not changed/u);
  assert.deepEqual([node.ca.hash, node.manifest.isParked], ['old', false], message);
  if (message.includes('the API server is ready')) assert.ok(node.isReady(), message);
  assert.match(message, /kubelet|log|\/manifests\/backup|another file|restartWithoutMetric/u);
  assert.ok(message.length < 600, 'the remedy is appended after 600 characters');
  return message;
}

test('whatever stops a rollout, the message is true, and one retry completes it once the cause is fixed', async () => {
  const stepIndex = fc.integer({ min: 0, max: 60 });
  const cases = fc.record({
    faults: fc.array(fc.tuple(stepIndex, fc.constantFrom(...NODE_FAULTS)), { maxLength: 3 }),
    kills: fc.array(fc.tuple(stepIndex, fc.constantFrom(0, 30_000, 400_000)), { maxLength: 3 }),
    reloads: fc.boolean(),
    canAnnotate: fc.boolean(),
    stopMs: fc.constantFrom(0, 30_000, 61_000),
    crashMs: fc.constantFrom(250, 20_000),
    retryAfterMs: fc.constantFrom(0, 600_000),
  });
  const property = fc.property(cases, ({ faults, kills, reloads, canAnnotate, retryAfterMs, ...times }) => {
    const node = Object.assign(new ModelNode({ ...KUBEADM_TIMINGS, ...times }), { reloads, canAnnotate });
    const plan = reloads ? RELOAD : PLAN;
    const outcome = roll(node, plan, (step) => {
      for (const [atStep, fault] of faults) if (atStep === step) node.faults.add(fault);
      const kill = kills.find(([atStep]) => atStep === step);
      node.advance(kill?.[1] ?? 0);
      return kill !== undefined;
    });
    if (outcome === 'waiting')
      assert.equal(node.journal, undefined, 'only an untouched node may wait forever');
    if (outcome !== 'done') {
      node.faults.clear();
      node.advance(250 + retryAfterMs);
      assert.equal(
        roll(node, outcome === 'waiting' ? plan : toRetryPlan(plan)),
        'done',
        `after "${outcome}"`,
      );
    }
    assert.deepEqual([node.process?.loaded, node.ca.hash, node.isReady()], ['new', 'new', true]);
  });
  await fc.assert(property, { numRuns: getCaseCount(6000) });
});

test('a CA that crashes the API server costs at most two minutes on the simulated clock, each time', () => {
  const node = new ModelNode();
  node.faults.add('the new CA crashes it');
  for (const plan of [PLAN, toRetryPlan(PLAN)]) {
    node.downMs = 0;
    assert.match(roll(node, plan), /^start: the API server keeps crashing\. The old CA was restored/u);
    assert.ok(node.downMs <= 120_000, `${node.downMs} ms`);
  }
});

test('a failed attempt is not repeated, even if the status never recorded it', () => {
  const node = new ModelNode();
  node.faults.add('the new CA crashes it');
  const message = roll(node, PLAN);
  const downMs = node.downMs;
  assert.deepEqual([roll(node, PLAN), node.downMs], [message, downMs]);
});

test('a slow start is not a crash loop, even after two crashes', () => {
  assert.equal(
    roll(new ModelNode({ ...KUBEADM_TIMINGS, noticeMs: 120_000, readyMs: 170_000 }), PLAN),
    'done',
  );
  const node = new ModelNode({ ...KUBEADM_TIMINGS, crashMs: 20_000, readyMs: 200_000 });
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
    const context = { ...node.probe(), loaded: 'new' };
    const action = chooseNextAction(facts, plan, context);
    assert.equal(action.do, plan === PLAN ? 'begin' : 'fail');
    const journal = { ...LEGACY_JOURNAL, apply: plan === PLAN ? 'restart' : 'reload' } as const;
    assert.equal(chooseNextAction({ ...facts, journal }, plan, context).do, 'roll-back');
  }
});

test('a rollback keeps a file that an operator has repaired', () => {
  const node = new ModelNode();
  node.writeJournal({
    ...LEGACY_JOURNAL,
    phase: 'back',
    attempt: 'first',
    failure: { step: 'stop', output: 'it failed' },
  });
  node.ca.hash = 'repaired';
  assert.match(
    JSON.stringify(chooseNextAction(node.facts(), PLAN, node.probe())),
    /"finish".*neither the old nor/u,
  );
});

/** A journal as 0.4.0 wrote it. */
const LEGACY_JOURNAL: NodeJournal = {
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
  const stuck: NodeJournal = { ...LEGACY_JOURNAL, phase: 'back', parks: 2, failure };
  const reported = /^stop: the old API server did not exit\. The old CA was restored/u;
  for (const [journal, plan, expected] of [
    [LEGACY_JOURNAL, PLAN, /^done$/u],
    [stuck, PLAN, reported],
    [stuck, { ...PLAN, stoppedAttempt: PLAN.attempt }, reported],
    [stuck, toRetryPlan(PLAN), /^done$/u],
    [{ ...stuck, target: 'an earlier source' }, PLAN, /^done$/u],
  ] as const) {
    const node = new ModelNode();
    node.writeJournal(journal);
    assert.match(roll(node, plan), expected);
  }
});
