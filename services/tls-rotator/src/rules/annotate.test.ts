import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import { setManifestAnnotation } from './annotate.ts';

const KEY = 'example.com/at';

test("adds one line to kubeadm's manifest, and later changes only that line", () => {
  const buildManifest = (line: string) =>
    `# edited by hand\nkind: Pod\nmetadata:\n  annotations:\n${line}    kubeadm.kubernetes.io/endpoint: 192.0.2.1:6443\n  name:   'kube-apiserver'\nspec:\n  containers:\n  - command: [a,b] # kept\n`;
  const annotated = setManifestAnnotation(buildManifest(''), KEY, 'one');
  assert.equal(annotated, buildManifest(`    "${KEY}": "one"\n`));
  assert.equal(setManifestAnnotation(annotated, KEY, 'two'), buildManifest(`    "${KEY}": "two"\n`));
});

test('keeps JSON valid', () => {
  for (const indent of [0, 2, '\t'])
    for (const annotations of [undefined, null, {}, { a: 'b' }, { [KEY]: 'old', z: '' }]) {
      const text = JSON.stringify({ metadata: { name: 'x', annotations }, spec: {} }, null, indent);
      assert.deepEqual(JSON.parse(setManifestAnnotation(text, KEY, 'new') ?? ''), {
        metadata: { name: 'x', annotations: { ...annotations, [KEY]: 'new' } },
        spec: {},
      });
    }
});

test('handles every way of writing no annotations in YAML, with either line ending', () => {
  for (const lineEnding of ['\n', '\r\n'])
    for (const emptyAnnotations of [
      '# none',
      'annotations:',
      'annotations: # none',
      'annotations: {}',
      'annotations: ~',
    ]) {
      const text = ['---', 'metadata:', `    ${emptyAnnotations}`, '    name: x', ''].join(lineEnding);
      const edited = setManifestAnnotation(text, KEY, 'new') ?? '';
      assert.deepEqual(parse(edited), { metadata: { name: 'x', annotations: { [KEY]: 'new' } } }, text);
      assert.equal(edited.includes('\r'), lineEnding === '\r\n');
    }
});

test('gives up instead of changing anything else', () => {
  for (const text of [
    '',
    'metadata: [',
    'kind: Pod',
    'metadata:\n  labels: &both {a: b}\n  annotations: *both\n',
    'metadata:\n  annotations: &both {a: b}\n  labels: *both\n',
  ])
    assert.equal(setManifestAnnotation(text, KEY, 'new'), undefined, text);
});
