import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cutHookOutput } from '@colonnade/contracts';
import { classifyExit } from './run-hook.ts';

test("a hook's output can be cut off after every way in which it can end", () => {
  const exits = [
    { code: 1, signal: null },
    { code: 99, signal: null },
    { code: null, signal: null },
    { code: null, signal: 'SIGSEGV' },
  ] as const;
  const reasons = [
    ...exits.map((exit) => classifyExit(exit).reason),
    'killed after 50 ms, and is still running',
    'terminated because hook-runner stopped',
  ];
  for (const reason of reasons)
    assert.equal(cutHookOutput(`10-check: ${reason}: a\nb: exit code 2: c`), `10-check: ${reason}`);
});

test('a failure that quotes no output is left whole', () => {
  for (const text of ['10-check: exit code 1', 'the merge failed: db: the reference has no target'])
    assert.equal(cutHookOutput(text), text);
});
