import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asOutlineYaml, valueFromSaltYaml } from './yaml-read.ts';

test('reports the line of a Markdown fence or a no-break space after a key', () => {
  assert.throws(() => valueFromSaltYaml('```yaml\na: 1\n```\n'), /Markdown fence.*line 1/u);
  assert.throws(() => valueFromSaltYaml('a: 1\nb:\u00a02\nc: 3\n'), /no-break space.*line 2, column 3/u);
  assert.equal(valueFromSaltYaml('10\u00a0km'), '10\u00a0km');
});

test('refuses a value that is indented with no-break spaces', () => {
  assert.throws(() => asOutlineYaml('a:\n  b: 1\n\u00a0\u00a0c: 2\n'), /indentation .*line 3, column 1/u);
});

test('reports an unclosed quote where it opens', () => {
  const expected = /a quote that is not closed.*line 2, column 4/u;
  for (const text of ['a: 1\nb: "x\n\n  y\nc: 2\n', "a: |\nb: 'x\n  y", 'a: 1\nb: "\nc: "d"\n'])
    assert.throws(() => valueFromSaltYaml(text), expected, text);
  // Neither of these quotes opens a string.
  assert.throws(() => valueFromSaltYaml('a: 5"\nb: |\n  "x\nc: [\n'), /not valid YAML: (?!a quote)/u);
});
