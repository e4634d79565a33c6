import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Estate } from './estate.ts';
import type { ChangeEvaluation, ChangeRequest } from './pipeline-types.ts';
import { previewWithWarnings } from './preview-warnings.ts';

/** Only a team's preview reads the store. */
const store = {} as Estate['store'];
const RULE = { door: 'rule', mutations: [] } as const;
const OUTCOME = { faults: [], held: [], warnings: [{ detail: 'a doubt' }] } as unknown as ChangeEvaluation;

test('the checks get their time even if matching a large fleet took longer than that', async () => {
  const preview = async ({ onRecords, signal }: ChangeRequest) => {
    await sleep(2100);
    onRecords?.(OUTCOME);
    signal?.throwIfAborted();
    return OUTCOME;
  };
  assert.deepEqual((await previewWithWarnings({ preview, store }, 'ann', RULE)).warnings, ['a doubt']);
});

test('a preview whose checks run out of time says so, and still has its records', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const preview = async ({ onRecords, signal }: ChangeRequest) => {
    onRecords?.(OUTCOME);
    t.mock.timers.runAll();
    signal?.throwIfAborted();
    return OUTCOME;
  };
  assert.deepEqual(await previewWithWarnings({ preview, store }, 'ann', RULE), {
    outcome: OUTCOME,
    warnings: ['the checks did not finish, so saving this may still be refused'],
  });
});
