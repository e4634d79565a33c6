import assert from 'node:assert/strict';
import { test } from 'node:test';
import { joinOutline, rootTarget } from '@colonnade/contracts';
import type { PillarDraft } from '@colonnade/estate-store';
import { fromPlain } from '@colonnade/value';
import { describePillar } from './describe.ts';

function draft(name: string, outline: object): PillarDraft {
  const value = joinOutline(fromPlain({ $enc: null }), { value: fromPlain(outline), hidden: false });
  return { pid: 'p', ...rootTarget, name, value, isSecret: true };
}

test('a moved pillar is a move and a diff, and a removal marker does not make it a secret', () => {
  const fields = { port: { '!remove': null } };
  const rows = describePillar(
    draft('app', fields),
    draft('app2', { ...fields, mail: { '!secret-ref': 'mail' } }),
  );
  assert.deepEqual(
    rows.map(({ op, path, secret }) => [op, path, secret]),
    [
      ['update', 'app2 (moved from base app)', false],
      ['create', 'app2:mail', true],
    ],
  );
});
