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
