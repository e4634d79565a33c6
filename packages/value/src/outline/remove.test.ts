import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stringifyOrdered } from '../canonical.ts';
import { parseUserInput } from '../parse-input.ts';
import { asOutlineYaml } from '../yaml-read.ts';
import { findMarkerTags } from '../yaml-tags.ts';
import { outlineToFlowYaml, outlineToYaml } from '../yaml-write.ts';
import { checkOutline } from './check.ts';

function read(yaml: string) {
  const { value } = parseUserInput(yaml, asOutlineYaml);
  checkOutline(value, 8);
  return value;
}

test('!remove round-trips through block and flow YAML', () => {
  const yaml = 'a: !remove\nb:\n  c: !remove # why\n';
  const json = '{"a":{"!remove":null},"b":{"c":{"!remove":null}}}';
  assert.equal(stringifyOrdered(read(yaml)), json);
  for (const write of [outlineToYaml, outlineToFlowYaml])
    assert.equal(stringifyOrdered(read(write(read(yaml)))), json);
  assert.equal(stringifyOrdered(read('{a: !remove, b: {c: !remove}}')), json);
  assert.deepEqual(findMarkerTags(yaml), ['!remove']);
});

test('!remove needs a key and takes no value', () => {
  for (const yaml of ['a: !remove b', 'a: !remove [b]']) assert.throws(() => read(yaml), /takes no value/u);
  for (const yaml of ['!remove', 'a:\n- !remove', '- a: !remove'])
    assert.throws(() => read(yaml), /cannot be a whole pillar or appear in a list/u);
});
