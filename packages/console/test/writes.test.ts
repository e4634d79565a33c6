import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { OPERATIONS } from '@colonnade/contracts';

const APP = path.join(import.meta.dirname, '../app');

test('the console sends every write that can be proposed through `submitWrite`, and no other', () => {
  const reviewable = new Set<string>(
    OPERATIONS.filter((operation) => operation.reviewable).map(({ name }) => name),
  );
  const calls = globSync('**/*.{ts,tsx}', { cwd: APP }).flatMap((file) => [
    ...readFileSync(path.join(APP, file), 'utf8').matchAll(
      /\b(callApi|submitWrite)\(\s*'([A-Z]+ [^']+)'(.*)/gu,
    ),
  ]);
  assert.ok(calls.some(([, callee]) => callee === 'submitWrite'));
  for (const [, callee, name = '', rest = ''] of calls)
    assert.equal(
      callee,
      reviewable.has(name) && !rest.includes('dry_run: true') ? 'submitWrite' : 'callApi',
      name,
    );
});
