import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkPinDates } from './check-pins.ts';

const check = (date: string, pin = 'db:1') =>
  checkPinDates(Date.parse('2020-03-01'), [pin], { 'db:1': { date, source: 'its tags' } }).join();

test('reports a pin from the 60th day after its last check', () => {
  assert.equal(check('2020-01-02'), '');
  assert.match(check('2020-01-01'), /^db:1 was last checked 60 days ago, against its tags/u);
});

test('reports a pin whose date is missing, mistyped or in the future', () => {
  for (const warning of [check('2020-02-01', 'db:2'), check('2020-31-01'), check('2021-02-01')])
    assert.match(warning, /has no valid date/u);
});

test('every pin has a date, however old', () => {
  const warnings = checkPinDates(Date.parse('2999-01-01'));
  assert.match(warnings.join('\n'), /^registry\.k8s\.io\/kubectl:v\S+ was/mu);
  assert.equal(warnings.filter((warning) => warning.startsWith('salt==')).length, 3);
  for (const warning of warnings) assert.match(warning, /was last checked/u);
});
