import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkUnmatchedPatterns } from './warnings.ts';

const store = { listServices: async () => ({ rows: [], next: undefined }) };

test('a scoped subscription is warned about patterns whose events are in no scope', async () => {
  const events = ['proposal.*', 'pillar.*', 'minion.*', 'estate.imported'];
  const warnings = await checkUnmatchedPatterns(store, { events, scope: { collections: ['web'] } });
  assert.equal(warnings.length, 1);
  assert.match(String(warnings), /matches proposal\.\* will arrive/u);
  assert.deepEqual(await checkUnmatchedPatterns(store, { events }), []);
});
