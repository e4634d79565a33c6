import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { OutlineResolution } from '@colonnade/merge';
import type { Value } from '@colonnade/value';
import { findNewViolations } from '../schemas/new-violations.ts';
import { compileSchema } from '../schemas/validator.ts';
import { toSchemaInstance } from './schema-instance.ts';

test('x-colonnade-secret refuses bytes and generated text, but not a fact of a future minion', () => {
  const validator = compileSchema({ const: 'no', 'x-colonnade-secret': false });
  const findViolations = (value: Value) => {
    const after = toSchemaInstance({ value, isMarked: true } as OutlineResolution, true, undefined);
    const violations = findNewViolations(validator, () => validator, {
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
