import assert from 'node:assert/strict';
import { test } from 'node:test';
import { joinOutline } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/contracts/records';
import type { EstateLookup } from '@colonnade/merge';
import { digestLookup } from './used-digest.ts';

function digestWith(names: readonly string[]): string {
  const value = joinOutline({}, { value: 'text', hidden: true });
  const records = names.map(
    (name) => ({ pid: name, name: `colonnade_secret/${name}`, value, isSecret: true }) as PillarRecord,
  );
  const view = { scope: () => records, minion: () => undefined } as unknown as EstateLookup;
  return digestLookup({ view, master: 'east', minionId: 'web', scopes: ['base'] }, { name: 'pay' });
}

test('a lookup that fails for another reason keeps its digest, but one that starts to work does not', () => {
  assert.equal(digestWith(['pay;env=prod']), digestWith([]));
  assert.notEqual(digestWith(['pay']), digestWith([]));
});
