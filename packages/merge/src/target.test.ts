import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  collectionTarget,
  minionTarget,
  rootTarget,
  taskTarget,
  taskTemplateTarget,
} from '@colonnade/contracts';
import { parseEnvTarget } from './target.ts';

test('every target can be recovered from its pillarenv', () => {
  const targets = [
    rootTarget,
    { ...rootTarget, pillarenv: 'dev' },
    collectionTarget('web', 'ann'),
    minionTarget('web-1', 'east'),
    taskTarget('t1'),
    taskTemplateTarget('deploy', 'ann'),
  ];
  for (const target of targets) assert.deepEqual(parseEnvTarget(target.pillarenv), target);
});

test('a malformed pillarenv has no target', () => {
  for (const env of ['', 'task:', 'task_tpl:deploy', 'minion_id:web-1', 'a,b'])
    assert.equal(parseEnvTarget(env), undefined, env);
});
