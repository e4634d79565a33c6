import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MergeStrategy } from '@colonnade/contracts';
import { parseValue, stringifyOrdered, type Value } from '@colonnade/value';
import { mergeValues, traceMerge } from './deep-merge.ts';

const CASES: [MergeStrategy, values: string, merged: string, traced: string][] = [
  ['whole', '{"a":1},{"b":2}', '{"b":2}', 'b=1'],
  [
    'deep',
    '{"z":{"x":1},"l":[1]},{"22":0,"l":[2],"z":{"a":null}}',
    '{"z":{"x":1,"a":null},"l":[2],"22":0}',
    'z:x=0 z:a=1 l=1 22=1',
  ],
  ['deep', '{"a":{"x":1}},{"a":null},{"a":{"y":1}}', '{"a":{"y":1}}', 'a:y=2'],
  ['deep', '{"a":1},{}', '{"a":1}', 'a=0'],
  [
    'deep',
    '{"__proto__":{"a":1}},{"__proto__":{"b":1}}',
    '{"__proto__":{"a":1,"b":1}}',
    '__proto__:a=0 __proto__:b=1',
  ],
  ['deep_append', '{"l":[1,2]},{"l":[2]}', '{"l":[1,2,2]}', 'l=0,1'],
  ['deep_append', '[1],{"a":1},[2]', '[2]', '=2'],
  ['deep_unique', '[1,{"b":1,"a":2}],[1.0,"1",1,{"a":2,"b":1}]', '[1,{"b":1,"a":2},1.0,"1"]', '=0,1'],
];

for (const [strategy, text, merged, traced] of CASES) {
  test(`${strategy}: ${text}`, () => {
    const values = parseValue(`[${text}]`) as Value[];
    assert.equal(stringifyOrdered(mergeValues(values, strategy)), merged);
    assert.equal(stringifyOrdered(values), `[${text}]`, 'cached values were changed');
    const paths = traceMerge(
      values.map((value, origin) => ({ origin, value })),
      strategy,
    );
    assert.equal(paths.map(({ path, from }) => `${path.join(':')}=${from}`).join(' '), traced);
  });
}
