import assert from 'node:assert/strict';
import { test } from 'node:test';
import { joinOutline, rootTarget } from '@colonnade/contracts';
import type { PillarDraft } from '@colonnade/estate-store';
import { fromPlain } from '@colonnade/value';
import { describePillarChange } from './describe.ts';
import { summarizeChanges } from './draft.ts';
import { viewChanges } from './proposal.ts';

function buildDraft(name: string, outline: object, hidden = false): PillarDraft {
  const value = joinOutline(fromPlain({ $enc: null }), { value: fromPlain(outline), hidden });
  return { pid: 'p', ...rootTarget, name, value, isSecret: true };
}

test('a moved pillar is a move and a diff, and a removal marker does not make it a secret', () => {
  const fields = { port: { '!remove': null } };
  const rows = describePillarChange(
    buildDraft('app', fields),
    buildDraft('app2', { ...fields, mail: { '!secret-ref': 'mail' } }),
  );
  assert.deepEqual(
    rows.map(({ op, path, secret }) => [op, path, secret]),
    [
      ['update', 'app2 (moved from base app)', false],
      ['create', 'app2:mail', true],
    ],
  );
});

test('the source of a move is stored outside its row', () => {
  const stored = JSON.parse(
    JSON.stringify(summarizeChanges(describePillarChange(buildDraft('app', {}), buildDraft('app2', {})))),
  );
  const row = { op: 'update', kind: 'pillar', scope: 'base', path: 'app2 (moved from base app)' };
  assert.deepEqual(stored.changes, [row]);
  assert.deepEqual(viewChanges(stored), [{ ...row, moved_from: { scope: 'base', name: 'app' } }]);
});

test('a move does not show a value that is becoming secret', () => {
  const after = buildDraft('app2', { password: { '!sealed': '00000000000a' } });
  const rows = describePillarChange(buildDraft('app', { password: 'hunter2' }), after);
  assert.doesNotMatch(JSON.stringify(rows), /hunter2/u);
});
