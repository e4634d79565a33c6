import assert from 'node:assert/strict';
import { test } from 'node:test';
import { matchesGlob } from './globs.ts';

test('matches shell globs without catastrophic backtracking', () => {
  const cases: [glob: string, fits: string[], not: string[]][] = [
    ['web-1', ['web-1'], ['web-10', 'aweb-1', '']],
    ['web*', ['web', 'web-1'], ['xweb']],
    ['*pass*', ['pass', 'db_password'], ['pas']],
    ['web-?', ['web-1', 'web-é'], ['web-', 'web-10']],
    ['web-[0-9a]', ['web-3', 'web-a'], ['web-b', 'web--']],
    ['web-[!0-9]', ['web-a'], ['web-3']],
    ['[]a]', [']', 'a'], ['b']],
    ['a[b', ['a[b'], ['ab']],
    ['', [''], ['a']],
    ['a.b', ['a.b'], ['axb']],
  ];
  for (const [glob, matching, nonMatching] of cases) {
    for (const text of matching) assert.ok(matchesGlob(glob, text), `${glob} ${text}`);
    for (const text of nonMatching) assert.ok(!matchesGlob(glob, text), `${glob} ${text}`);
  }
  assert.ok(!matchesGlob(`${'*a'.repeat(100)}b`, 'a'.repeat(250)));
});
