import assert from 'node:assert/strict';
import { test } from 'node:test';
import { joinOutline } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import { wasStoredAsPlain } from './write.ts';

test('a new secret counts as previously plain if any field in the last version had the same text', () => {
  const value = { users: [{ pin: 1234n }], other: { '!ref': 'db' } };
  const outline = { isSecret: true, value: joinOutline({ $enc: null }, { value, hidden: false }) };
  const sealsPlainValue = (secret: Value) =>
    wasStoredAsPlain([{ id: '00000000000a', value: secret }], outline);
  assert.deepEqual([1234n, '1234', 'db', 'new'].map(sealsPlainValue), [true, true, false, false]);
});
