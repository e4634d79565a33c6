import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EMPTY_ESTATE, getAddress, type Pillar } from './estate.ts';
import { predict } from './execute.ts';
import { createRun, Inapplicable } from './run.ts';
import type { World } from './world.ts';

test('the model reverts the deletion of a pillar only if it has not moved since', () => {
  const before: Pillar = { id: 'p1', scope: 'base', name: 'key', value: { '!generate': 'g1' } };
  const address = getAddress(before);
  const run = createRun({} as World);
  run.estate = { ...EMPTY_ESTATE, repositories: { shared: { applied: [] } } };
  const edit = { n: 2, address, before, after: undefined };
  run.commits.set('shared', { head: { kind: 'head' }, records: [], edit });
  const revert = () => predict(run, { kind: 'revertCommit', args: { repository: 'shared' }, n: 4 });
  assert.deepEqual(revert().pillars[address]?.value, before.value);

  run.versions.push({ pid: '1', tick: 3, pillarenv: 'base', n: 3, pillar: { ...before, name: 'app_key' } });
  assert.throws(revert, Inapplicable);
});

test('the model restores a generated value only if its minion has kept its name since', () => {
  const pillar: Pillar = { id: 'p1', scope: 'minion m1/a', name: 'key', value: { '!generate': 'g1' } };
  const address = getAddress(pillar);
  const run = createRun({} as World);
  run.estate = { ...EMPTY_ESTATE, minions: { 'm1/a': { collections: [] } } };
  run.versions.push({ pid: '1', tick: 1, pillarenv: '', n: 1, pillar });
  run.snapshots.set(1, { tick: 1, estate: run.estate, stored: new Map() });
  const restore = () => predict(run, { kind: 'restorePillar', args: { pillar: address, step: 1 }, n: 4 });
  assert.deepEqual(restore().pillars[address]?.value, pillar.value);

  run.snapshots.set(2, { tick: 2, estate: EMPTY_ESTATE, stored: new Map() });
  assert.notDeepEqual(restore().pillars[address]?.value, pillar.value);
});
