import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findClosestName } from './closest.ts';

test('a shared domain does not make two host names close', () => {
  const hosts = ['db-1.prod.example', 'shop-1.prod.example'];
  assert.equal(findClosestName('dns-7.prod.example', hosts), undefined);
  assert.equal(findClosestName('smtp.prod.example', hosts), undefined);
  assert.equal(findClosestName('db-2.prod.example', hosts), 'db-1.prod.example');
  assert.equal(findClosestName('shpo-1.prod.example', hosts), 'shop-1.prod.example');
  assert.equal(findClosestName('shop-1.prod.exmple', hosts), 'shop-1.prod.example');
});
