import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { createReferenceTargetLookup } from './fields.ts';

test('a target is traced only once, no matter how many references point to it', () => {
  const find = mock.fn(() => undefined);
  const { describe } = createReferenceTargetLookup(find);
  const paths = [['host'], ['port'], ['host']].map((keys) => describe({ name: 'db', keys }).path);
  assert.deepEqual(paths, ['db:host', 'db:port', 'db:host']);
  assert.equal(find.mock.callCount(), 2);
});
