import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { fc } from '@colonnade/test-support/property';
import { stringifyOrdered } from './canonical.ts';
import { toOrderedObject } from './key-order.ts';
import type { Value, ValueObject } from './value.ts';
import { editOutlineYaml } from './yaml-edit.ts';
import { asOutlineYaml } from './yaml-read.ts';
import { outlineToFileYaml, outlineToFlowYaml, outlineToYaml } from './yaml-write.ts';

const read = (text: string) => asOutlineYaml(text).value as ValueObject;

/** Given only the value of the second text, the editor must turn the first text into the second. */
const EDITS: Readonly<Record<string, readonly [string, string]>> = {
  'a scalar keeps its comment': [
    '# top\na:\n    b: 8   # why\n    c: yes\n',
    '# top\na:\n    b: 16   # why\n    c: yes\n',
  ],
  'a new key is inserted in order': [
    'a: 1 # one\n# about c\nc: 3\n',
    'a: 1 # one\nb:\n  x: 2\n# about c\nc: 3\n',
  ],
  'a new first key': ['k:\n  - b: 1\n', 'k:\n  - a: 0\n    b: 1\n'],
  'a removed key takes its lines': ['a: 1\nb:\n  x: 1 # x\n  y: 2\n\nc: 3\n', 'a: 1\n\nc: 3\n'],
  'a list loses and gains items': [
    'l:\n- a # first\n- b\n- c # last\n',
    'l:\n- a # first\n- x\n- z\n- c # last\n',
  ],
  'a list loses its middle': ['l:\n  - a\n  # b\n  - b\n  - c # last\n', 'l:\n  - a\n  - c # last\n'],
  'a comment stays with its item': [
    'l:\n  - a  # primary\n  - b  # backup\n',
    'l:\n  - z\n  - a  # primary\n',
  ],
  'a replaced item takes its comment away': ['l:\n- a # ann\n- b # bob\n', 'l:\n- a # ann\n- c\n'],
  'reordered items take their comments along': [
    'l:\r\n  # one\r\n  - a: 1\r\n    # inside\r\n  # two\r\n  - b # beside\r\nm: 1\r\n',
    'l:\r\n  # two\r\n  - b # beside\r\n  # one\r\n  - a: 1\r\n    # inside\r\nm: 1\r\n',
  ],
  'a comment that stands apart stays': ['l:\n- a\n\n# rest\n\n- b\n- c\n', 'l:\n- a\n\n# rest\n\n- c\n'],
  'a mapping that is moved and edited keeps its comments': [
    'l:\n- sh: zsh\n  id: ann # lead\n- sh: zsh\n  id: bob # temp\n',
    'l:\n- sh: ksh\n  id: bob # temp\n- sh: zsh\n  id: eve\n',
  ],
  'a sealed item keeps its comment': ['l:\n- a # ann\n- b\n', 'l:\n- !sealed 0a1b # ann\n- b\n'],
  'comments in brackets stay with their items': [
    'l:\n  [\n    # first\n    a, # primary\n    b, # backup\n  ]\n',
    'l:\n  [\n    z,\n    # first\n    a, # primary\n  ]\n',
  ],
  'an item with an anchor is edited in place': ['l:\n- &x a\n- b\n', 'l:\n- &x z\n- b\n'],
  'a tagged merge key stays': [
    'd: &d {u: 1}\ne:\n  !!merge <<: *d\n  v: 2\n',
    'd: &d {u: 1}\ne:\n  !!merge <<: *d\n  v: 3\n',
  ],
  'brackets stay': ['l: [a,  b] # two\nm: {x: 1}\n', 'l: [a,  c] # two\nm: {x: 1, z: [2]}\n'],
  'a scalar becomes a secret': ['a: plain # pw\nb: 1\n', 'a: !secret # pw\nb: 1\n'],
  'a secret becomes a scalar': ['a: !secret  # pw\nb: 1\n', 'a: plain  # pw\nb: 1\n'],
  'a comment stays out of a block': ['a: x # why\nb: 1\n', 'a: | # why\n  one\n  two\nb: 1\n'],
  'a block becomes a scalar': ['a: | # why\n  one\n  two\n\n# b\nb: 1\n', 'a: x # why\n\n# b\nb: 1\n'],
  'an anchor stays': ['a: &x 1\nb: 2\n', 'a: &x 3\nb: 2\n'],
  'a merge key stays': [
    'd: &d {u: 1}\ne:\n  <<: *d\n  v: 2\n',
    'd: &d {u: 1}\ne:\n  <<: *d\n  v: 3\n  w: 4\n',
  ],
  'CRLF stays': ['a: 1\r\nb: 2 # two\r\n', 'a: 1\r\nb: 3 # two\r\nc:\r\n  - 4\r\n'],
  'number keys and bytes': ['p:\n  80: a\n', 'p:\n  80: a\n  443: !!binary AAE=\n'],
  'an empty mapping is filled': ['# c\npillars: {}\n', '# c\npillars:\n  a: 1\n'],
  'the last line has no end': ['a: 1', 'a: 1\nb: 2\n'],
};

for (const [label, [before, after]] of Object.entries(EDITS))
  test(label, () => assert.equal(editOutlineYaml(before, read(after)), after));

const scalar = fc.constantFrom<Value>(
  null,
  1n,
  2n,
  true,
  'x',
  '- y',
  '',
  'one\n\n- two\n',
  'a: b\n#c',
  toOrderedObject([['!secret', null]]),
  toOrderedObject([['!ref', 'a:b']]),
  toOrderedObject([['!generate', toOrderedObject([['type', 'password']])]]),
);
const { mapping } = fc.letrec<{ mapping: ValueObject; value: Value }>((tie) => ({
  value: fc.oneof({ maxDepth: 3 }, scalar, fc.array(tie('value'), { maxLength: 3 }), tie('mapping')),
  mapping: fc
    .tuple(fc.subarray(['a', 'b', 'c: d', '!int 7']), fc.array(tie('value'), { minLength: 4, maxLength: 4 }))
    .map(([keys, values]) => toOrderedObject(keys.map((key, i) => [key, values[i] as Value]))),
}));

test('an edited document has the desired value, whatever its original style', async () => {
  const toCommentedYaml = (value: Value) =>
    outlineToYaml(value).replaceAll(/(: (?:\d|x|null|!secret))\s*$/gmu, '$1 # c');
  const styles = [
    outlineToYaml,
    toCommentedYaml,
    (value: Value) => outlineToFileYaml(value).replaceAll(/^( *)- (?=[\dx!])/gmu, '\n$1# c\n$&'),
    (value: Value) => toCommentedYaml(value).replaceAll('\n', '\r\n'),
    (value: Value) =>
      outlineToYaml(value)
        .replaceAll(/: null$/gmu, ':')
        .replaceAll(/- null$/gmu, '-'),
    (value: Value) => `${outlineToFlowYaml(value)}\n`,
  ];
  await fc.assert(
    fc.property(mapping, mapping, fc.constantFrom(...styles), (before, after, write) => {
      const edited = editOutlineYaml(write(before), after);
      assert.equal(
        stringifyOrdered(read(edited)),
        stringifyOrdered(after),
        `${write(before)}\nbecame\n${edited}`,
      );
    }),
    { numRuns: getCaseCount(20_000) },
  );
});

test("a new list item doesn't get the comments of a removed item that shares a field with it", () => {
  const edit = (text: string, after: string) =>
    editOutlineYaml(text, asOutlineYaml(after).value as ValueObject);
  for (const key of ['name', 'login']) {
    const text = `users:\n  # the boss\n  - ${key}: ann # on leave\n    shell: bash\n  - ${key}: bob # new\n    shell: zsh\n`;
    assert.equal(
      edit(text, `users: [{${key}: bob, shell: fish}, {${key}: cy, shell: bash}]`),
      `users:\n  - ${key}: bob # new\n    shell: fish\n  - ${key}: cy\n    shell: bash\n`,
    );
  }
  assert.doesNotMatch(
    edit('a:\n  - name: ann # boss\n    shell: sh\n', 'a: [{name: cy, shell: sh}]'),
    /boss/u,
  );
  assert.match(edit('a:\n  - port: 80 # web\n    host: b\n', 'a: [{port: 81, host: b}]'), /81 # web/u);
});
