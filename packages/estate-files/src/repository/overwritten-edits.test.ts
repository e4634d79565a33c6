import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wouldOverwriteEdits } from './overwritten-edits.ts';

const wouldOverwrite = (applied?: string, current?: string, pulled?: string, exceptSealed = false) => {
  const text = (fields?: string) => fields && `pillars: {db: {${fields} }}\n`;
  return wouldOverwriteEdits('base.yaml', [text(applied), text(current), text(pulled)], { exceptSealed });
};

test('a pull can follow an earlier pull that was never applied', () => {
  assert.equal(wouldOverwrite('user: ann, old: 1', 'user: ann', 'user: !secret'), false);
  assert.equal(wouldOverwrite('a: 1, b: 1', 'a: 2, b: 1', 'a: 2, b: 3, c: 4'), false);
  assert.equal(wouldOverwrite('a: 1', 'a: 1', undefined), false);
});

test('a pull must not undo a change that the estate does not have', () => {
  for (const [applied, current] of [
    ['a: 1', 'a: 2'],
    ['a: 1', 'a: 1, b: 1'],
    ['a: 1, b: !secret', 'a: 1'],
    ['a: 1, b: 1', 'b: 1, a: 1'],
    ['a: [1, 2]', 'a: [2, 1]'],
    ['a: [1, 2]', 'a: [1]'],
    ['a: !secret', 'a: !sealed 89b8207d6f38'],
    ['a: !secret', 'a: typed'],
    ['a: 1', undefined],
    [undefined, 'a: 1'],
  ])
    assert.equal(wouldOverwrite(applied, current, applied), true, `${applied} -> ${current}`);
});

test('a new plain value where the estate has a secret is an edit, unless the caller says that it was sealed', () => {
  for (const [applied, current, pulled, canBeSealed] of [
    ['a: 1', 'a: 1, user: ann', 'a: 1, user: !secret', true],
    ['user: ann', 'user: bob', 'user: !secret', true],
    [undefined, 'a: [1, ann]', 'a: [1, !sealed 89b8207d6f38 ]', true],
    ['user: !secret', 'user: bob', 'user: !secret', false],
  ] as const) {
    assert.equal(wouldOverwrite(applied, current, pulled), true, current);
    assert.equal(wouldOverwrite(applied, current, pulled, true), !canBeSealed, current);
  }
});
