import assert from 'node:assert/strict';
import { test } from 'node:test';
import { joinOutline } from '@colonnade/contracts';
import { parseValue, stringifyOrdered } from '@colonnade/value';
import { replayEdits } from './replay.ts';

/** Replays outlines written as single-quoted JSON. Returns the result in that form, or the path of the conflict. */
function replayOutlines(...outlines: [base: string, proposed: string, present: string]): string {
  const toStored = (text: string) => {
    const value = parseValue(text.replaceAll("'", '"'));
    return { value: joinOutline(parseValue('{"$enc":{}}'), { value, hidden: false }), isSecret: true };
  };
  const result = replayEdits(toStored(outlines[0]), toStored(outlines[1]), toStored(outlines[2]));
  return 'conflict' in result
    ? `at ${result.conflict.join(':')}`
    : stringifyOrdered(result.value).replaceAll('"', "'");
}

test('combines edits of different paths, at any depth', () => {
  assert.equal(
    replayOutlines(
      "{'a':{'x':1,'y':1},'b':1}",
      "{'a':{'x':2,'y':1},'c':1}",
      "{'a':{'x':1,'y':2},'b':1,'d':1}",
    ),
    "{'a':{'x':2,'y':2},'d':1,'c':1}",
  );
});

test('reports the path that both sides changed, and treats a list or a new order of keys as one edit', () => {
  const conflicts = [
    replayOutlines("{'a':{'x':1}}", "{'a':{'x':2}}", "{'a':{'x':2}}"),
    replayOutlines("{'a':{'x':1}}", '{}', "{'a':{'x':1,'y':1}}"),
    replayOutlines("{'a':1}", "{'a':2}", '{}'),
    replayOutlines("{'a':[1,1]}", "{'a':[2,1]}", "{'a':[1,2]}"),
    replayOutlines("{'a':1,'b':1}", "{'b':1,'a':1}", "{'a':2,'b':1}"),
  ];
  assert.deepEqual(conflicts, ['at a:x', 'at a', 'at a', 'at a', 'at ']);
});

test('keeps a value that was rotated in the meantime', () => {
  const buildGenerated = (id: string) =>
    `{'!generate':{'type':'password','state':{'id':'aaaaaaaaaaaa','current':{'!sealed':'${id.repeat(12)}'}}}}`;
  assert.equal(
    replayOutlines(
      `{'a':${buildGenerated('1')}}`,
      `{'b':${buildGenerated('1')}}`,
      `{'a':${buildGenerated('2')}}`,
    ),
    `{'b':${buildGenerated('2')}}`,
  );
});
