import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRule } from './rule.ts';

/** Returns a function that feeds a rule one kind of look for some seconds, and returns its verdicts as letters. */
function startRule() {
  const judge = createRule();
  let atMs = 0;
  return (looks: number, { fails = false, hasFitPeer = true, everyMs = 1000 } = {}): string =>
    Array.from({ length: looks }, () => {
      atMs += everyMs;
      const { fault, standsDown } = judge({ atMs, fault: fails ? 'no store' : undefined, hasFitPeer });
      if (standsDown) return 'D';
      return fault === undefined ? '.' : 'u';
    }).join('');
}

test('a process stands down once its fault has persisted, and returns after it has stayed fit', () => {
  const look = startRule();
  assert.equal(look(8, { fails: true }), '......DD');
  assert.equal(look(12), 'DDDDDDDDDD..');
});

test('brief faults never add up', () => {
  const look = startRule();
  for (let round = 0; round < 5; round += 1) assert.equal(look(6, { fails: true }) + look(1), '.......');
});

test('a fault that flickers keeps the process down', () => {
  const look = startRule();
  look(7, { fails: true });
  for (let round = 0; round < 5; round += 1) assert.match(look(9) + look(1, { fails: true }), /^D+$/u);
});

test('without a fit peer, an unfit process keeps working, and one answer is not enough to stop it', () => {
  const look = startRule();
  assert.equal(look(9, { fails: true, hasFitPeer: false }), '......uuu');
  assert.equal(look(3, { fails: true }), 'uDD');
});

test('a process returns when its peers fail too, but not for one late answer', () => {
  const look = startRule();
  look(7, { fails: true });
  assert.equal(look(1, { fails: true, hasFitPeer: false }) + look(1, { fails: true }), 'DD');
  assert.equal(look(3, { fails: true, hasFitPeer: false }), 'Duu');
});

test('after a shared outage, a process does not stand down for a peer that recovered sooner', () => {
  const look = startRule();
  look(20, { fails: true, hasFitPeer: false });
  assert.equal(look(12), 'uuuuuuuuuu..');
});

test('the timeouts of a process that keeps stalling prove nothing', () => {
  assert.equal(startRule()(6, { fails: true, everyMs: 9000 }), '......');
  assert.equal(startRule()(3, { fails: true, everyMs: 7000 }), '..D');
});

test('each relapse doubles the time to return, up to a limit, until the process has been well for long', () => {
  const look = startRule();
  const relapse = () => look(7, { fails: true }) && look(60).indexOf('.');
  assert.deepEqual([relapse(), relapse(), relapse(), relapse()], [10, 20, 40, 40]);
  look(600);
  assert.equal(relapse(), 10);
});
