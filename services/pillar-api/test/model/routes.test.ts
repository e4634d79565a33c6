import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OPERATIONS, type Operation } from '@colonnade/contracts';
import { EXCEPTIONS } from './operations/exceptions.ts';
import { MODEL_OPERATIONS } from './operations/index.ts';

test('every write operation of the API is either a step of the model or a listed exception', () => {
  const writes = (OPERATIONS as readonly Operation[]).filter(({ method }) => method !== 'GET');
  const steps = new Set(Object.values(MODEL_OPERATIONS).flatMap(({ routes }) => routes));
  assert.deepEqual(
    [...steps, ...Object.values(EXCEPTIONS).flat()].sort(),
    writes.map(({ name }) => name).sort(),
  );
});
