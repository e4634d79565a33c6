import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { fc } from '@colonnade/test-support/property';
import { asOutlineYaml, outlineToYaml, parseUserInput, parseValue, stringifyOrdered } from '../index.ts';
import {
  canYieldSecret,
  checkOutline,
  encodeOutlineKey,
  findField,
  formatFieldPath,
  markScalarsSecret,
  outlineToValue,
  parsePath,
  parseTextTemplate,
  setField,
  valueToOutline,
} from './index.ts';

const read = (yaml: string) => parseUserInput(yaml, asOutlineYaml).value;

const YAML = `port: 5432
password: !secret
pin: !secret 0123
count: !secret { value: 5 }
kept: !sealed 0123456789ab
host: !ref db:host
url: !secret-text "postgres://app:\${postgres:password}@x"
admin: !generate { type: password, previous: true }
6379: number
"6379": text
"!ref": ordinary
key: !!binary i/8AAQ==
mask: 18446744073709551615
`;
const JSON_FORM =
  '{"port":5432,"password":{"!secret":null},"pin":{"!secret":"0123"},"count":{"!secret":5},' +
  `"kept":{"!sealed":"0123456789ab"},"host":{"!ref":"db:host"},"url":{"!secret-text":"postgres://app:\${postgres:password}@x"},` +
  '"admin":{"!generate":{"type":"password","previous":true}},"!int 6379":"number","6379":"text","!!ref":"ordinary",' +
  '"key":{"!binary":"i/8AAQ=="},"mask":{"!int":"18446744073709551615"}}';

test('tags, numeric keys, bytes and large integers round-trip as markers', () => {
  assert.equal(stringifyOrdered(read(YAML)), JSON_FORM);
  checkOutline(read(YAML), 32);
  assert.equal(outlineToYaml(read(YAML)), YAML);
});

test('any string round-trips after a tag', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'grapheme' }), (text) => {
      const outline = { a: [{ '!secret': text }], b: { '!text': text } };
      assert.equal(stringifyOrdered(read(outlineToYaml(outline))), stringifyOrdered(outline));
    }),
    { numRuns: getCaseCount(2000) },
  );
});

test('rejects an unknown tag by line without echoing it', () => {
  assert.throws(
    () => read('a: 1\npassword: !hunter2\n'),
    ({ message }: Error) => /not one of !secret.*line 2/u.test(message) && !message.includes('hunter2'),
  );
  assert.throws(() => read('a: !secret {b: 1}'), /!secret takes one string/u);
  assert.throws(() => read('a: 18446744073709551616'), /outside the signed 64-bit range/u);
});

test('rejects an invalid marker and names its path', () => {
  for (const [json, message] of [
    ['{"a":{"!nope":1}}', /^a: a key begins with "!"/u],
    ['{"a":[{"!ref":"x","b":1}]}', /^a:0: !ref must be the only key/u],
    ['{"a":{"!ref":"x::y"}}', /^a: a path has an empty part/u],
    [`{"a":{"!text":"\${x"}}`, /is not closed/u],
    ['{"a":{"!secret":[1]}}', /one string, number or boolean/u],
    ['[{"!generate":{"type":"password"}}]', /cannot appear in a list/u],
    ['{"!int":"5"}', /from 2\^63/u],
    ['{"!binary":"a"}', /base64/u],
  ] as const) {
    assert.throws(() => checkOutline(parseValue(json), 32), { message }, json);
  }
});

test('a plain value keeps keys that begin with "!"', () => {
  const plain = parseValue('{"!ref":"x","l":[{"!!":null}],"!int 5":1}');
  checkOutline(valueToOutline(plain), 32);
  assert.deepEqual(outlineToValue(valueToOutline(plain)), plain);
  assert.equal(outlineToValue(read('5: a')), undefined);
});

test('a path can name any key, and distinguishes 6379 from "6379"', async () => {
  const key = fc.oneof(
    fc.bigInt(-5n, 5n),
    fc.string({ unit: fc.constantFrom(...":\\'}!-01a "), maxLength: 4 }),
  );
  await fc.assert(
    fc.property(fc.array(key.map(encodeOutlineKey)), (keys) =>
      assert.deepEqual(parsePath(formatFieldPath(keys)), keys),
    ),
    { numRuns: getCaseCount(3000) },
  );
  assert.equal(findField(read(YAML), parsePath('6379'))?.value, 'number');
  assert.equal(findField(read(YAML), parsePath("'6379'"))?.value, 'text');
  assert.equal(findField(parseValue('{"80":"only text"}'), parsePath('80'))?.value, 'only text');
  assert.deepEqual(parseTextTemplate(`$\${a} \${b\\:c:d}$`), [
    '${',
    'a} ',
    { name: 'b:c', keys: ['d'] },
    '$',
  ]);
});

test('sets a field in place, and marks each scalar as secret', () => {
  const users = read('users: [{name: a, pin: 1, note: null, host: !ref h}]');
  assert.equal(
    stringifyOrdered(markScalarsSecret(setField(users, parsePath('users:0:name'), 'b'))),
    '{"users":[{"name":{"!secret":"b"},"pin":{"!secret":1},"note":null,"host":{"!ref":"h"}}]}',
  );
  assert.throws(
    () => setField(users, parsePath('users:2:name'), 'b'),
    /users is a list with no position 2; .* 1 appends/u,
  );
  assert.equal(stringifyOrdered(setField(read('[a]'), parsePath('1:name'), 'b')), '["a",{"name":"b"}]');
  assert.throws(() => setField(users, parsePath('users:0:host:x'), 'b'), /users:0:host is a !ref/u);
});

test('only secret markers can yield a secret', () => {
  const yieldsSecret = (tag: string) => canYieldSecret({ a: [{ [tag]: 'x' }] });
  for (const tag of ['!secret', '!sealed', '!generate', '!secret-ref', '!secret-text'])
    assert.ok(yieldsSecret(tag), tag);
  for (const tag of ['!ref', '!text', 'secret']) assert.ok(!yieldsSecret(tag), tag);
});
