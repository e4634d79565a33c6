import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Value } from '@colonnade/value';
import { serializePolicy } from './policy-text.ts';

test('the digest of a merged secret changes with any of its parts, but not with a rewrap', () => {
  const digest = (plain: Value, kid: string, ct_b64: string) => {
    const parts = [plain, { $enc: { kid, ct_b64 } }];
    return serializePolicy({ pillar: { s: { $enc: { merge: 'deep', parts } } }, secrets: ['s'] }).digest;
  };
  const first = digest({ a: 1n, b: 1n }, 'old', 'c');
  assert.equal(digest({ a: 1n, b: 1n }, 'new', 'c'), first);
  assert.notEqual(digest({ a: 1n, b: 1n }, 'old', 'd'), first);
  assert.notEqual(digest({ b: 1n, a: 1n }, 'old', 'c'), first);
});
