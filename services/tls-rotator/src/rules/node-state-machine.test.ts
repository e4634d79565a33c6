import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { fc } from '@colonnade/test-support/property';
import { MISSING_FILE_HASH, type NodeFacts, type NodeJournal, parseJournal } from './node-facts.ts';
import { chooseNextAction, hasUnfinishedWork, type NodeAction, type NodePlan } from './node-state-machine.ts';

const PLAN: NodePlan = {
  attempt: 'first',
  target: 'new',
  keyTarget: undefined,
  minWaitMs: 20_000,
  goneTimeoutMs: 90_000,
  readyTimeoutMs: 120_000,
};

type NodeBehavior = {
  /** The time that the API server takes to exit after SIGTERM. */
  stopMs: number;
  /** The time that a new API server process takes to become ready. */
  startMs: number;
  /** The file contents that keep the API server from becoming ready. */
  breaksWith: string;
  neverStops: boolean;
};

const HEALTHY: NodeBehavior = { stopMs: 30_000, startMs: 5_000, breaksWith: '-', neverStops: false };

/** A minimal model of a node and its kubelet. The rotator can be killed after any of the effects. */
class SimulatedNode {
  nowMs = 1_000_000;
  ca: { hash: string; atMs: number } | undefined = { hash: 'old', atMs: 0 };
  where: NodeFacts['manifest']['where'] = 'in-place';
  movedAtMs = 0;
  processes = [{ id: 'first', startedAtMs: 500_000, loaded: 'old', endsAtMs: Number.POSITIVE_INFINITY }];
  armedUntilMs = 0;
  journal: NodeJournal | undefined;
  backupHash: string | undefined;
  effects = 0;
  restarts = 0;
  readonly behavior: NodeBehavior;
  killAfter: number;

  constructor(behavior: NodeBehavior, killAfter = Number.POSITIVE_INFINITY) {
    this.behavior = behavior;
    this.killAfter = killAfter;
  }

  facts(): NodeFacts {
    return {
      ca: this.ca && { hash: this.ca.hash, ageMs: this.nowMs - this.ca.atMs },
      keyHash: undefined,
      manifest: { where: this.where, ageMs: this.nowMs - this.movedAtMs },
      processes: this.processes.map(({ id, startedAtMs }) => ({ id, ageMs: this.nowMs - startedAtMs })),
      armed: this.isArmed(),
      journal: this.journal && parseJournal(JSON.stringify(this.journal)),
    };
  }

  isArmed(): boolean {
    return this.nowMs < this.armedUntilMs;
  }

  ready(): boolean {
    const [firstProcess] = this.processes;
    if (firstProcess === undefined || firstProcess.endsAtMs < Number.POSITIVE_INFINITY) return false;
    return (
      firstProcess.loaded !== this.behavior.breaksWith &&
      this.nowMs - firstProcess.startedAtMs >= this.behavior.startMs
    );
  }

  tick(ms: number): void {
    this.nowMs += ms;
    if (this.where === 'parked' && this.armedUntilMs > 0 && this.nowMs >= this.armedUntilMs)
      this.move('in-place');
    this.processes = this.processes.filter(({ endsAtMs }) => endsAtMs > this.nowMs);
    if (this.where === 'in-place' && this.processes.length === 0) {
      this.restarts += 1;
      const loaded = this.ca?.hash ?? MISSING_FILE_HASH;
      const endsAtMs = Number.POSITIVE_INFINITY;
      this.processes = [{ id: `restart-${this.restarts}`, startedAtMs: this.nowMs, loaded, endsAtMs }];
    }
  }

  private effect(change: () => void): void {
    if (this.effects >= this.killAfter) throw new Error('killed');
    this.effects += 1;
    change();
  }

  apply(action: NodeAction): void {
    const effects = this.listEffects(action);
    if (effects.length === 0) this.tick(1000);
    for (const effect of effects) this.effect(effect);
  }

  private listEffects(action: NodeAction): (() => void)[] {
    switch (action.do) {
      case 'begin':
        return [() => this.keep(), () => this.writeJournal(action.journal)];
      case 'write':
        return [() => this.write(action.which)];
      case 'arm':
        return [() => this.arm()];
      case 'park':
        return [() => this.arm(), () => this.writeJournal(action.journal), () => this.park()];
      case 'unpark':
        return [() => this.move('in-place')];
      case 'roll-back':
        return [() => this.writeJournal(action.journal)];
      case 'annotate':
        return [() => this.move('in-place'), () => this.writeJournal({ ...action.journal, annotated: true })];
      case 'finish':
        return [() => this.disarm(), () => this.writeJournal(undefined)];
      default:
        return [];
    }
  }

  private keep(): void {
    if (this.journal === undefined) this.backupHash = this.ca?.hash;
  }

  private writeJournal(journal: NodeJournal | undefined): void {
    this.journal = journal;
  }

  private write(which: 'target' | 'previous'): void {
    const hash = which === 'target' ? PLAN.target : this.backupHash;
    this.ca = hash === undefined ? undefined : { hash, atMs: this.nowMs };
  }

  private arm(): void {
    this.armedUntilMs = this.nowMs + 200_000;
  }

  private disarm(): void {
    this.armedUntilMs = 0;
  }

  private move(where: 'in-place' | 'parked'): void {
    this.where = where;
    this.movedAtMs = this.nowMs;
  }

  private park(): void {
    this.move('parked');
    const endsAtMs = this.behavior.neverStops ? Number.POSITIVE_INFINITY : this.nowMs + this.behavior.stopMs;
    this.processes = this.processes.map((server) => ({ ...server, endsAtMs }));
  }
}

function run(node: SimulatedNode, plan = PLAN, trace: string[] = []): NodeAction {
  for (let step = 0; step < 5000; step += 1) {
    const action = chooseNextAction(node.facts(), plan, { ready: node.ready(), gate: undefined });
    if (action.do !== 'wait' && trace.at(-1) !== action.do) trace.push(action.do);
    if (action.do === 'nothing' || action.do === 'fail') return action;
    node.apply(action);
    if (action.do === 'finish' && action.failure !== undefined) return action;
    node.tick(10);
  }
  throw new Error(`it never finishes: ${trace.slice(-20).join(' ')}`);
}

describe('a node', () => {
  test('is written, restarted and verified, in that order', () => {
    const node = new SimulatedNode(HEALTHY);
    const trace: string[] = [];
    assert.deepEqual(run(node, PLAN, trace), { do: 'nothing' });
    assert.deepEqual(trace, ['begin', 'arm', 'write', 'park', 'unpark', 'finish', 'nothing']);
    assert.equal(node.processes[0]?.loaded, 'new');
    assert.equal(node.restarts, 1);
  });

  test('reaches the same state no matter when the rotator is killed', () => {
    const uninterrupted = new SimulatedNode(HEALTHY);
    run(uninterrupted);
    assert.ok(uninterrupted.effects >= 8);
    for (let killAfter = 0; killAfter < uninterrupted.effects; killAfter += 1) {
      const node = new SimulatedNode(HEALTHY, killAfter);
      assert.throws(() => run(node), /killed/u);
      if (killAfter > 1) assert.ok(hasUnfinishedWork(node.facts()), `${killAfter}`);
      const next = Object.assign(new SimulatedNode(HEALTHY), node, { killAfter: Number.POSITIVE_INFINITY });
      assert.deepEqual(run(next), { do: 'nothing' }, `killed after ${killAfter}`);
      assert.equal(next.processes[0]?.loaded, 'new', `killed after ${killAfter}`);
      assert.equal(next.restarts, 1, `killed after ${killAfter}`);
    }
  });

  test('is never without its manifest unless a restorer is armed', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.integer({ min: 0, max: 12 }), { maxLength: 6 }),
        fc.constantFrom('-', 'new'),
        fc.integer({ min: 0, max: 80_000 }),
        fc.constantFrom(0, 190_000, 210_000),
        (kills, breaksWith, stopMs, idleMs) => {
          let node = new SimulatedNode({ ...HEALTHY, breaksWith, stopMs });
          for (const kill of kills) {
            node = Object.assign(new SimulatedNode(node.behavior), node, { killAfter: node.effects + kill });
            try {
              run(node);
            } catch (error) {
              assert.match(String(error), /killed/u);
              if (node.where === 'parked') assert.ok(node.isArmed());
              node.tick(idleMs);
              if (idleMs > 200_000) assert.equal(node.where, 'in-place', 'the restorer brings it back');
            }
          }
          run(Object.assign(node, { killAfter: Number.POSITIVE_INFINITY }));
          assert.equal(node.where, 'in-place');
        },
      ),
    );
  });

  test('is rolled back if its API server does not start with the new CA', () => {
    const node = new SimulatedNode({ ...HEALTHY, breaksWith: 'new' });
    const trace: string[] = [];
    const last = run(node, PLAN, trace);
    assert.match(JSON.stringify(last), /"finish".*"it runs but is not ready\. The old CA was restored/u);
    assert.deepEqual(trace.slice(-6), ['roll-back', 'write', 'annotate', 'park', 'unpark', 'finish']);
    assert.equal(node.ca?.hash, 'old');
    assert.equal(node.processes[0]?.loaded, 'old');
  });

  test('is left to an operator if it does not start with the old CA either', () => {
    const node = new SimulatedNode({ ...HEALTHY, breaksWith: 'new' });
    const start = chooseNextAction(node.facts(), PLAN, { ready: true, gate: undefined });
    node.apply(start);
    const broken: NodeFacts = {
      ...node.facts(),
      processes: [],
      ca: { hash: 'old', ageMs: 500_000 },
      manifest: { where: 'in-place', ageMs: 500_000 },
      journal: {
        ...(node.journal as NodeJournal),
        phase: 'back',
        attempt: PLAN.attempt,
        annotated: true,
        failure: { step: 'start', output: 'no kube-apiserver is running' },
      },
    };
    const action = chooseNextAction(broken, PLAN, { ready: false, gate: undefined });
    assert.equal(action.do, 'fail');
    assert.match(JSON.stringify(action), /even with the old CA; before that: start/u);
  });

  test('gets its manifest back even if the old API server does not exit', () => {
    const node = new SimulatedNode({ ...HEALTHY, neverStops: true });
    const action = run(node);
    assert.equal(action.do, 'finish');
    assert.match(JSON.stringify(action), /did not exit.*kubelet/u);
    assert.equal(node.where, 'in-place');
    assert.equal(node.ca?.hash, 'old');
  });

  test('is left alone if its API server does not read the file', () => {
    const facts = { ...new SimulatedNode(HEALTHY).facts(), unread: 'it reads another one' };
    assert.deepEqual(chooseNextAction(facts, PLAN, { ready: true, gate: undefined }), {
      do: 'fail',
      step: 'look',
      reason: 'it reads another one. The CA on the node was not changed',
    });
  });

  test('is left alone while its own or another API server is down', () => {
    const node = new SimulatedNode(HEALTHY);
    const gate = 'waiting for the API server of b';
    assert.deepEqual(chooseNextAction(node.facts(), PLAN, { ready: true, gate }), {
      do: 'wait',
      phase: 'Waiting',
      reason: gate,
      isGated: true,
    });
    assert.equal(chooseNextAction(node.facts(), PLAN, { ready: false, gate: undefined }).do, 'wait');
    node.apply({
      do: 'begin',
      journal: {
        version: 1,
        phase: 'forward',
        target: 'new',
        previous: 'old',
        oldProcesses: ['first'],
        parks: 0,
      },
    });
    node.apply({ do: 'write', which: 'target' });
    assert.equal(
      chooseNextAction(node.facts(), PLAN, { ready: true, gate }).do,
      'wait',
      'a restart asks the gate again',
    );
  });

  test('keeps its old CA at a closed gate, but loses one that has been superseded', () => {
    const node = new SimulatedNode(HEALTHY);
    const next = (gate?: string) => chooseNextAction(node.facts(), PLAN, { ready: true, gate });
    node.apply(next());
    assert.partialDeepStrictEqual(next('b is down'), { do: 'wait', isGated: true });
    node.apply({ do: 'arm' });
    node.ca = { hash: 'superseded', atMs: node.nowMs };
    assert.deepEqual(next('b is down'), { do: 'write', which: 'target' });
  });

  test('keeps its manifest parked for the minimum wait, even if the API server exits immediately', () => {
    const node = new SimulatedNode({ ...HEALTHY, stopMs: 0 });
    const next = () => chooseNextAction(node.facts(), PLAN, { ready: true, gate: undefined });
    while (node.where !== 'parked') node.apply(next());
    node.tick(PLAN.minWaitMs - 1 - node.facts().manifest.ageMs);
    assert.partialDeepStrictEqual(next(), {
      do: 'wait',
      reason: 'the manifest stays parked until the minimum wait is over',
    });
    node.tick(1);
    assert.deepEqual(next(), { do: 'unpark' });
  });

  test('is finished once its manifest is parked, even if another API server is down', () => {
    const node = new SimulatedNode(HEALTHY);
    for (const _ of [1, 2, 3, 4])
      node.apply(chooseNextAction(node.facts(), PLAN, { ready: true, gate: undefined }));
    assert.equal(node.where, 'parked');
    node.tick(40_000);
    assert.deepEqual(chooseNextAction(node.facts(), PLAN, { ready: false, gate: 'b is down' }), {
      do: 'unpark',
    });
  });

  test('is only restarted if it has the file but runs an older process', () => {
    const node = new SimulatedNode(HEALTHY);
    node.ca = { hash: 'new', atMs: 900_000 };
    const trace: string[] = [];
    run(node, PLAN, trace);
    assert.deepEqual(trace, ['begin', 'arm', 'park', 'unpark', 'finish', 'nothing']);
  });

  test('is restarted even after clock jumps, because processes are also tracked by ID', () => {
    const node = new SimulatedNode(HEALTHY);
    for (const _ of [1, 2, 3])
      node.apply(chooseNextAction(node.facts(), PLAN, { ready: true, gate: undefined }));
    const facts = node.facts();
    const aged = { ...facts, ca: { hash: 'new', ageMs: 10_000_000_000 } };
    assert.equal(chooseNextAction(aged, PLAN, { ready: true, gate: undefined }).do, 'park');
  });

  test('picks up a source that changes midway, and still rolls back to the original file', () => {
    const node = new SimulatedNode(HEALTHY);
    for (const _ of [1, 2, 3])
      node.apply(chooseNextAction(node.facts(), PLAN, { ready: true, gate: undefined }));
    const action = chooseNextAction(
      node.facts(),
      { ...PLAN, target: 'newer' },
      { ready: true, gate: undefined },
    );
    assert.equal(action.do, 'begin');
    assert.equal(action.do === 'begin' && action.journal.previous, 'old');
    assert.equal(action.do === 'begin' && action.journal.target, 'newer');
  });

  test('keeps a manifest that someone else put in place', () => {
    const node = new SimulatedNode(HEALTHY);
    const facts: NodeFacts = { ...node.facts(), manifest: { where: 'both', ageMs: 0 } };
    assert.equal(chooseNextAction(facts, PLAN, { ready: true, gate: undefined }).do, 'discard-parked');
    const missing: NodeFacts = { ...node.facts(), manifest: { where: 'missing', ageMs: 0 } };
    assert.equal(chooseNextAction(missing, PLAN, { ready: true, gate: undefined }).do, 'fail');
  });
});

test('ignores an invalid journal', () => {
  const validJournal: NodeJournal = {
    version: 1,
    phase: 'back',
    target: 'a',
    previous: MISSING_FILE_HASH,
    oldProcesses: ['x'],
    parks: 1,
  };
  assert.deepEqual(parseJournal(JSON.stringify(validJournal)), validJournal);
  for (const invalidText of [
    '',
    '{',
    'null',
    '[]',
    '{"version":2}',
    JSON.stringify({ ...validJournal, phase: 'up' }),
    JSON.stringify({ ...validJournal, oldProcesses: [1] }),
  ])
    assert.equal(parseJournal(invalidText), undefined, invalidText);
});
