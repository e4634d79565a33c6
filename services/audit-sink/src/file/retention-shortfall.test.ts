import assert from 'node:assert/strict';
import { test } from 'node:test';
import { predictRetentionShortfall } from './retention-shortfall.ts';

const DEFAULTS = { logMaxAgeDays: 366, logMaxBackups: 100, logMaxSizeMb: 100 };
const buildRotationAges = (count: number, everyDays: number, lastAge = everyDays) =>
  Array.from({ length: count }, (_, index) => lastAge + (count - 1 - index) * everyDays);
const predict = (ages: number[], limits = {}) =>
  predictRetentionShortfall({ ...DEFAULTS, ...limits }, ages, 100 * 2 ** 20).audit_shortfall;

test('60 MiB a day is noticed in the second week, and either advice ends the warning', () => {
  const ages = buildRotationAges(5, 100 / 60);
  assert.deepEqual(predict(ages), { days: 166, wanted_days: 366, needed_files: 275, needed_gib: 31 });
  for (const logMaxBackups of [275, 0]) assert.equal(predict(ages, { logMaxBackups }), undefined);
  for (const logMaxAgeDays of [166, 0]) assert.equal(predict(ages, { logMaxAgeDays }), undefined);
});

test('a new log, a slow one, an early burst and files from a wrong date predict nothing', () => {
  for (const ages of [
    [],
    buildRotationAges(90, 4),
    buildRotationAges(20, 0.01),
    buildRotationAges(90, 1, -400),
  ])
    assert.equal(predict(ages), undefined);
  assert.equal(predict([0.0001], { logMaxBackups: 1 }), undefined);
});

test('a burst that uses most of the files is noticed, and so is recent growth', () => {
  assert.equal(predict(buildRotationAges(80, 0.001))?.days, 0);
  assert.equal(predict([...buildRotationAges(10, 30, 60), ...buildRotationAges(30, 1)])?.days, 100);
});
