import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Resolution } from '@colonnade/merge';
import type { Value } from '@colonnade/value';
import { findNewFaults } from '../schemas/new-faults.ts';
import { openSchema } from '../schemas/validator.ts';
import { instanceOf } from './instance.ts';

test('x-colonnade-secret refuses bytes and generated text, but not a fact of a future minion', () => {
  const validator = openSchema({ const: 'no', 'x-colonnade-secret': false });
  const findViolations = (value: Value) => {
    const after = instanceOf({ value, isMarked: true } as Resolution, true, undefined);
    const violations = findNewFaults(validator, () => validator, {
      after,
      before: undefined,
      isPartial: false,
    });
    return violations.map(({ message }) => message);
  };
  for (const value of [{ '!binary': 'eWVz' }, 'yes # (generated)'])
    assert.deepEqual(findViolations(value), ['must not be a secret, a generated value or bytes']);
  for (const value of ['no', `\${colonnade:host}`]) assert.deepEqual(findViolations(value), []);
});
