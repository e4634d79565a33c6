import assert from 'node:assert/strict';
import { test } from 'node:test';
import { orderedText, parseValue } from '@colonnade/value';
import { toHttpRequest } from './operations.ts';

test('parameters are escaped, and undefined fields of the query are left out', () => {
  const request = { params: { master: 'a/b c' }, query: { collection: 'x&y', cursor: undefined } };
  const { method, path, body } = toHttpRequest('GET /masters/:master/minions', request);
  assert.deepEqual([method, path, body], ['GET', '/masters/a%2Fb%20c/minions?collection=x%26y', undefined]);
});

test('a value keeps its exact numbers and the order of its keys', () => {
  const text = '{"z":9223372036854775807,"2":1.0,"1":1}';
  const body = { tgt_type: 'root', name: 'n', value: parseValue(text), is_secret: undefined } as const;
  const sent = toHttpRequest('POST /pillars', { body }).body;
  assert.equal(orderedText(sent ?? null), `{"tgt_type":"root","name":"n","value":${text}}`);
});

test('a missing parameter is an error, not another path', () => {
  assert.throws(() => toHttpRequest('DELETE /pillars/:pid'), /needs the parameter pid/u);
});
