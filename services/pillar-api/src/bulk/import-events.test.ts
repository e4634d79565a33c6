import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isMapping } from '@colonnade/value';
import { createPillar } from '../../test/narrow-estate.ts';
import { createImportEventCollector } from './import-events.ts';

const draft = (name: string, scope = 'base') => ({ ...createPillar(scope, name, {}).record, pid: name });
type Draft = ReturnType<typeof draft>;

function listTechniques(...changes: [before: Draft | undefined, after: Draft | undefined][]) {
  const events = createImportEventCollector('import');
  for (const [before, after] of changes)
    events.add({ kind: 'pillar', id: (before ?? after)?.pid ?? '', before, after }, undefined);
  const data = events.buildDrafts()[0]?.data;
  assert.ok(data !== undefined && isMapping(data));
  return data.techniques;
}

test("an import's event lists techniques only if no other pillar changes, and only a few", () => {
  const a = draft('technique/a/1');
  const b = draft('technique/b/1');
  assert.deepEqual(listTechniques([undefined, a], [b, undefined]), [a.pid, b.pid]);
  for (const other of [draft('motd'), draft('technique/c/1', 'web')]) {
    assert.equal(listTechniques([undefined, other], [undefined, a]), undefined);
    assert.equal(listTechniques([undefined, a], [other, undefined]), undefined);
    assert.equal(listTechniques([other, a]), undefined);
  }
  const many = Array.from({ length: 101 }, (_, i): [undefined, Draft] => [
    undefined,
    draft(`technique/a/${i}`),
  ]);
  assert.equal(listTechniques(...many), undefined);
});
