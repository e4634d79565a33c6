import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createFitnessEvaluator } from './evaluator.ts';

/** Returns a function that feeds an evaluator the same sample for some rounds, and returns its verdicts as letters. */
function createRoundRunner() {
  const evaluate = createFitnessEvaluator();
  let atMs = 0;
  return (rounds: number, { fails = false, hasFitPeer = true, everyMs = 1000 } = {}): string =>
    Array.from({ length: rounds }, () => {
      atMs += everyMs;
      const { problem, standsDown } = evaluate({ atMs, problem: fails ? 'no store' : undefined, hasFitPeer });
      if (standsDown) return 'D';
      return problem === undefined ? '.' : 'u';
    }).join('');
}

test('a process stands down once its fault has persisted, and returns after it has stayed fit', () => {
  const runRounds = createRoundRunner();
  assert.equal(runRounds(8, { fails: true }), '......DD');
  assert.equal(runRounds(12), 'DDDDDDDDDD..');
});

test('brief faults never add up', () => {
  const runRounds = createRoundRunner();
  for (let round = 0; round < 5; round += 1)
    assert.equal(runRounds(6, { fails: true }) + runRounds(1), '.......');
});

test('a fault that flickers keeps the process down', () => {
  const runRounds = createRoundRunner();
  runRounds(7, { fails: true });
  for (let round = 0; round < 5; round += 1)
    assert.match(runRounds(9) + runRounds(1, { fails: true }), /^D+$/u);
});

test('without a fit peer, an unfit process keeps working, and one answer is not enough to stop it', () => {
  const runRounds = createRoundRunner();
  assert.equal(runRounds(9, { fails: true, hasFitPeer: false }), '......uuu');
  assert.equal(runRounds(3, { fails: true }), 'uDD');
});

test('a process returns when its peers fail too, but not for one late answer', () => {
  const runRounds = createRoundRunner();
  runRounds(7, { fails: true });
  assert.equal(runRounds(1, { fails: true, hasFitPeer: false }) + runRounds(1, { fails: true }), 'DD');
  assert.equal(runRounds(3, { fails: true, hasFitPeer: false }), 'Duu');
});

test('after a shared outage, a process does not stand down for a peer that recovered sooner', () => {
  const runRounds = createRoundRunner();
  runRounds(20, { fails: true, hasFitPeer: false });
  assert.equal(runRounds(12), 'uuuuuuuuuu..');
});

test('the timeouts of a process that keeps stalling prove nothing', () => {
  assert.equal(createRoundRunner()(6, { fails: true, everyMs: 9000 }), '......');
  assert.equal(createRoundRunner()(3, { fails: true, everyMs: 7000 }), '..D');
});

test('each relapse doubles the time to return, up to a limit, until the process has been well for long', () => {
  const runRounds = createRoundRunner();
  const relapse = () => runRounds(7, { fails: true }) && runRounds(60).indexOf('.');
  assert.deepEqual([relapse(), relapse(), relapse(), relapse()], [10, 20, 40, 40]);
  runRounds(600);
  assert.equal(relapse(), 10);
});
