import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseValue, stringifyOrdered } from '@colonnade/value';
import { toHttpRequest } from './operations.ts';

test('escapes parameters and omits undefined query fields', () => {
  const request = { params: { master: 'a/b c' }, query: { collection: 'x&y', cursor: undefined } };
  const { method, path, body } = toHttpRequest('GET /masters/:master/minions', request);
  assert.deepEqual([method, path, body], ['GET', '/masters/a%2Fb%20c/minions?collection=x%26y', undefined]);
});

test('preserves the exact numbers and key order of a value', () => {
  const text = '{"z":9223372036854775807,"2":1.0,"1":1}';
  const body = { tgt_type: 'root', name: 'n', value: parseValue(text), is_secret: undefined } as const;
  const sentBody = toHttpRequest('POST /pillars', { body }).body;
  assert.equal(stringifyOrdered(sentBody ?? null), `{"tgt_type":"root","name":"n","value":${text}}`);
});

test('throws if a path parameter is missing', () => {
  assert.throws(() => toHttpRequest('DELETE /pillars/:pid'), /needs the parameter pid/u);
});
