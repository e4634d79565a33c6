import { test } from 'node:test';
import { ageThreeYears } from './age-three-years.ts';

test('following the advice of health keeps an installation on SQLite working for three years', (t) =>
  ageThreeYears(t));
