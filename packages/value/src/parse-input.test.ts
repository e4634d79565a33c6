import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeNormalizedScalar, describeValueShape } from './describe.ts';
import { getNameWarning } from './invisible.ts';
import { parseValue } from './parse.ts';
import { asJson, asJsonOrText, asText, type InputParser, parseUserInput } from './parse-input.ts';
import { asYaml } from './yaml-read.ts';
import { valueToYaml } from './yaml-write.ts';

const listRespellings = (text: string, format: InputParser) =>
  parseUserInput(text, format).respellings.map(({ line, written }) => `${line} ${written}`);

test('keeps multiline text byte for byte, and strips the line ending from a single line', () => {
  for (const format of [asText, asJsonOrText]) {
    for (const text of ['a\nb\n', 'a\r\nb\r\n', 'a\n\n', '\ufeffa\r\nb', ' a '])
      assert.equal(parseUserInput(Buffer.from(text), format).value, text);
    for (const text of ['a\n', 'a\r\n']) assert.equal(parseUserInput(Buffer.from(text), format).value, 'a');
  }
});

test('blank input is empty, but an explicit empty value is not', () => {
  for (const text of ['', '\n', ' \r\n\n'])
    for (const format of [asText, asJsonOrText, asYaml]) assert.ok(parseUserInput(text, format).isEmpty);
  assert.ok(parseUserInput('# later\n---\n', asYaml).isEmpty);
  for (const text of ['""', 'null', '{}'])
    for (const format of [asJsonOrText, asYaml]) assert.ok(!parseUserInput(text, format).isEmpty);
});

test('reports each respelled scalar with its line', () => {
  assert.deepEqual(listRespellings('[1.10, "\\"2.50", 1.5,\r\n1.0, 7, 1e3, -0]', asJson), [
    '1 1.10',
    '2 1e3',
    '2 -0',
  ]);
  const yaml = 'a: 0012_345\nb: ["1.10", 1.10, True, ~, 5]\nc: no\nd: 1:30';
  assert.deepEqual(listRespellings(yaml, asYaml), ['1 0012_345', '2 1.10', '3 no', '4 1:30']);
  assert.deepEqual(listRespellings(valueToYaml([1e20, 1.5e-9, 1, -0, 5n, 'no']), asYaml), []);
  const [pin] = parseUserInput(yaml, asYaml).respellings;
  assert.ok(pin);
  assert.match(describeNormalizedScalar(pin, false), /^0012_345 becomes 12345;/u);
  assert.doesNotMatch(describeNormalizedScalar(pin, true), /\d/u);
});

test('describes a value without revealing it', () => {
  const values = ['hunter2😀', 'a\n', 'a ', 'a\r\nb\r\n', { a: 1n, b: 2n, c: 3n }, [null], 5n];
  assert.deepEqual(values.map(describeValueShape), [
    'text, 8 characters',
    'text, 2 characters, ends with a line break',
    'text, 2 characters, with a leading or trailing space',
    'text, 6 characters in 2 lines with CRLF',
    'mapping, 3 keys',
    'list, 1 item',
    'number',
  ]);
});

test('points out invisible characters and trailing line breaks', () => {
  assert.deepEqual(['pw\n\n', 'pw\u200b', 'pw\r', 'a\nb\r\n\r\n', 'a\tb\nc\n'].map(describeValueShape), [
    'text, 4 characters, ends with 2 line breaks',
    'text, 3 characters, contains an invisible character',
    'text, 3 characters, ends with a carriage return',
    'text, 7 characters in 2 lines with CRLF, ends with 2 line breaks',
    'text, 6 characters in 2 lines',
  ]);
});

test('reports each line where YAML may have truncated a password', () => {
  const truncatedLines = ['a: #Xy12', 'b: ab #cd', 'c: &Xy12 z', 'd: {e: ab,cd}', 'f:'];
  const intactLines = [
    '# note',
    'g: "ab" # note',
    'h: ab#cd',
    'i: &used x',
    'j: *used',
    'k: # note',
    '  l: null',
  ];
  const { omissions = [] } = parseUserInput([...truncatedLines, ...intactLines].join('\n'), asYaml);
  assert.deepEqual(
    omissions.map(({ line, kind }) => `${line} ${kind}`),
    ['1 comment', '2 comment', '3 anchor', '4 comma', '4 empty', '5 empty'],
  );
});

test('flags a name that could be mistaken for another', () => {
  assert.equal(getNameWarning('pad '), 'the name "pad " begins or ends with a space');
  assert.equal(getNameWarning('a\u200bb'), 'the name a\\u200bb contains an invisible character');
  assert.equal(getNameWarning('größe 1'), undefined);
});

test('explains common mistakes in handwritten files', () => {
  assert.throws(() => parseValue('[ // note\n1]'), /JSON has no comments \(line 1, column 3\)/u);
  assert.throws(() => parseValue('[1,\n]'), /a comma before the closing bracket \(line 1, column 3\)/u);
  assert.throws(() => parseUserInput('a: 1\rb: 2', asYaml), /ends with CR alone/u);
  assert.throws(() => parseUserInput(Buffer.from('\ufeffa', 'utf16le'), asText), /is UTF-16/u);
});
