import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkDifferences } from './check-differences.ts';
import { compareRecordings } from './compare.ts';
import type { JsonObject } from './scenario/step.ts';

const diffFields = (before: JsonObject, after: JsonObject) =>
  compareRecordings({ step: before }, { step: after });
const diffOutput = (before: string, after: string) => diffFields({ stdout: before }, { stdout: after });

test('new fields, items and last columns are fine, and so are other IDs and times', () => {
  assert.deepEqual(diffOutput('{"items":[{"a":1}]}', '{"items":[{"a":2},{"a":1,"b":2}],"more":1}'), []);
  assert.deepEqual(diffOutput('[{"a":1}]', '[{"a":1},{"a":2}]'), []);
  assert.deepEqual(diffOutput('a  b\n', 'a       b  e\n'), []);
  assert.deepEqual(
    diffOutput('89b8207d6f38 2026-01-01T00:00:00Z', '12b8207d6f3a 2027-02-03T04:05:06.789Z'),
    [],
  );
});

for (const [before, after, expected] of [
  ['{"a":1}', '{}', ' > a: lost 1'],
  ['{"a":1}', '{"a":"1"}', ' > a: changed from 1 to "1"'],
  ['{"a":1.0}', '{"a":1}', ' > a: changed from "<number 1.0>" to 1'],
  ['{"clock":1}', '{"clock":"1"}', ' > clock: changed from "<number>" to "<string>"'],
  ['[{"a":1},{"a":1}]', '[{"a":1}]', ': lost {"a":1}'],
  ['{"problems":[],"warnings":[]}', '{"problems":[],"warnings":["new"]}', ' > warnings: gained "new"'],
  ['{"problems":[]}', '{"problems":[],"warnings":["new"]}', ' > warnings: gained "new"'],
  ['{"problems":[]}', '{"problems":["new"]}', ' > problems: gained "new"'],
  ['{"pillar":{"a":{}}}', '{"pillar":{"a":{"b":1}}}', ' > pillar > a: gained "b"'],
  ['{"value":[1,2]}', '{"value":[2,1]}', ' > value: changed from [1,2] to [2,1]'],
] as const)
  test(`${before} must not become ${after}`, () =>
    assert.deepEqual(diffOutput(before, after), [`step > stdout${expected}`]));

test('a series must stay, unless it came from a timeout', () => {
  const count = (before: string, after = '') => diffFields({ metrics: before }, { metrics: after }).length;
  assert.equal(count('colonnade_a_total{code="ok"} 1'), 1);
  assert.equal(count('colonnade_a_total{code="unavailable"} 0'), 1);
  assert.equal(count('colonnade_a_total{code="unavailable"} 1'), 0);
  assert.equal(
    count('colonnade_a_total{a="1",code="expired"} 0', 'colonnade_a_total{code="expired",a="1"} 2'),
    0,
  );
});

test('a piped row may not appear, disappear or change', () => {
  assert.deepEqual(diffOutput('a\nb', 'a'), ['step > stdout: lost "b"']);
  assert.deepEqual(diffOutput('a\nb', 'a\nnew\nb'), ['step > stdout: gained "new"']);
  assert.deepEqual(diffOutput('', 'new'), ['step > stdout: gained "new"']);
  for (const [before, after] of [
    ['a  b', 'a  new  b'],
    ['9223372036854775807', '9223372036854776000'],
  ] as const)
    assert.deepEqual(diffOutput(before, after), [
      `step > stdout: lost "${before}"`,
      `step > stdout: gained "${after}"`,
    ]);
});

test('an installation that already has a problem may gain a warning', () => {
  assert.deepEqual(diffOutput('{"problems":["a"],"warnings":[]}', '{"problems":["a"],"warnings":["b"]}'), []);
  const stdout = '{"problems":["a"]}';
  assert.deepEqual(diffFields({ stdout, stderr: '' }, { stdout, stderr: 'warning: b' }), []);
});

test('a warning on standard error may be reworded or dropped, but not added', () => {
  const diffNotes = (before: string, after: string) => diffFields({ stderr: before }, { stderr: after });
  assert.deepEqual(diffNotes('warning: a', 'warning: b\nwarning: a'), [
    'step > printed warnings: gained "b"',
  ]);
  for (const after of ['warning: reworded', 'warning: a\nchecking', ''])
    assert.deepEqual(diffNotes('warning: a', after), []);
});

test('a warning that was already there is no change', () => {
  assert.deepEqual(diffOutput('{"warnings":["a"]}', '{"warnings":["a"]}'), []);
});

test('numbers may change only in the commands for hosts, whose words and types may not', () => {
  const isChange = (step: string, before: string, after: string) =>
    compareRecordings({ [step]: { stdout: before } }, { [step]: { stdout: after } }).length > 0;
  for (const step of ['doctor', 'backup drill', 'deploy apply']) {
    assert.ok(!isChange(step, 'ok  69 GiB', 'ok  7.5 GiB'));
    assert.ok(isChange(step, 'ok  69 GiB', 'warn  69 GiB'));
    assert.ok(isChange(step, '{"rows":6}', '{"rows":"6"}'));
  }
  assert.ok(isChange('pillar get backup', 'days  1', 'days  7'));
  assert.ok(isChange('pillar get ntp', 'server  10.0.0.1', 'server  10.0.0.2'));
});

const EXCEPTION = {
  step: 'step',
  differences: [/0 to 1/u],
  wasWrongBecause: 'It hid a failure.',
  nearestCase: 'neighbor',
};
const checkException = (changes: object, differences = diffFields({ exit: 0 }, { exit: 1 })) =>
  checkDifferences(differences, [{ ...EXCEPTION, ...changes }], ['step', 'neighbor']).join();

test('an exception covers only its own step, and needs both a difference and a reason', () => {
  assert.equal(checkException({}), '');
  assert.match(checkException({ step: 'other' }), /^step > exit.*matches nothing/u);
  assert.match(checkException({}, []), /matches nothing/u);
  assert.match(checkException({ wasWrongBecause: '' }), /must say why/u);
});

test('the nearest case of an exception must run, and keep its result', () => {
  assert.match(checkException({ nearestCase: 'missing' }), /is not a step/u);
  assert.match(checkException({ nearestCase: 'step' }), /has changed too/u);
});

test('rows keep their order, unless random IDs may decide it', () => {
  assert.deepEqual(diffOutput('a\nb', 'b  new\na  new'), ['step > stdout: moved "b"']);
  assert.deepEqual(diffOutput('{"items":[1,2]}', '{"items":[2,1]}'), ['step > stdout > items: moved 2']);
  const items = ['a', 'b'].map((name) => ({ name, id: '89b8207d6f38' }));
  assert.deepEqual(diffOutput(JSON.stringify({ items }), JSON.stringify({ items: items.toReversed() })), []);
});

test('a served pillar keeps the order of its keys', () => {
  assert.deepEqual(diffFields({ pillar: '{"a":{"b":1,"c":2}}' }, { pillar: '{"a":{"c":2,"b":1}}' }), [
    'step > pillar > a: moved "c"',
  ]);
});

test('nothing may be added to a bare value', () => {
  for (const step of ['pillar reveal a --field b', 'pillar get a --value-only'])
    for (const stdout of ['x\nDone.\n', 'x  (secret)\n', ' x\n'])
      assert.equal(compareRecordings({ [step]: { stdout: 'x\n' } }, { [step]: { stdout } }).length, 1);
});
