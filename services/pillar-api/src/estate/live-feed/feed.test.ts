import assert from 'node:assert/strict';
import { test } from 'node:test';
import { collectionEnv, minionEnv, taskEnv, taskTemplateEnv } from '@colonnade/contracts';
import { getChangeKeySubject } from './feed.ts';

test('a change key maps to its target, and an unknown key is visible only to readers of the whole estate', () => {
  const root = { tgtType: 'root', tgtId: 'root', pillarenv: 'base' };
  const minion = { tgtType: 'minion', tgtId: 'web-1', pillarenv: 'minion_id:web-1;master:m1' };
  assert.deepEqual(getChangeKeySubject('scope:base'), root);
  assert.deepEqual(getChangeKeySubject(`scope:${collectionEnv('web', 'ann')}`), {
    tgtType: 'collection',
    tgtId: 'web',
    pillarenv: 'collection:web;user:ann',
  });
  assert.deepEqual(getChangeKeySubject(`scope:${minionEnv('web-1', 'm1')}`), minion);
  assert.deepEqual(getChangeKeySubject(`scope:${taskEnv('t1')}`), {
    tgtType: 'task',
    tgtId: 't1',
    pillarenv: 'task:t1',
  });
  assert.deepEqual(getChangeKeySubject('minion:m1/web-1'), minion);
  assert.deepEqual(getChangeKeySubject('task:t1'), { tgtType: 'task', tgtId: 't1' });
  assert.equal(getChangeKeySubject('collections'), 'tree');
  for (const key of ['master:m1', `scope:${taskTemplateEnv('t', 'ann')}`, 'scope:odd;thing'] as const) {
    assert.equal(getChangeKeySubject(key), 'estate', key);
  }
});
