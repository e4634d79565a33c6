import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseValue, stringifyCanonical, stringifyOrdered } from '@colonnade/value';
import {
  attachKeyOrder,
  copyKeyOrder,
  joinKeyOrder,
  restoreKeyOrder,
  splitKeyOrder,
} from './secret-order.ts';

const TEXT = '{"z":[{"b":1,"a":{}}],"22":2,"🦊":1,"\uffff":2,"__proto__":{"9":1,"10":2}}';
const plain = parseValue(TEXT);
const decrypted = parseValue(stringifyCanonical(plain));
const buildSealed = (nonce: string) => ({ $enc: { nonce_b64: nonce } });

test('restores the key order, even after the value is encrypted again', () => {
  const stored = attachKeyOrder(buildSealed('one'), plain);
  assert.equal(stringifyOrdered(restoreKeyOrder(decrypted, stored)), TEXT);
  assert.equal(stringifyOrdered(restoreKeyOrder(decrypted, copyKeyOrder(buildSealed('two'), stored))), TEXT);
});

test('the order stores only positions, so it does not depend on the key names', () => {
  const computeOrder = (text: string) =>
    splitKeyOrder(attachKeyOrder(buildSealed('one'), parseValue(text))).order;
  assert.equal(computeOrder('{"root":{"pin":1,"key":2},"admin":3}'), 'one 1,0,1,0');
  assert.equal(computeOrder('{"z":{"b":"x","a":"y"},"c":null}'), 'one 1,0,1,0');
});

test('stores no order for a value whose keys are sorted', () => {
  assert.deepEqual(attachKeyOrder(buildSealed('one'), decrypted), buildSealed('one'));
});

test('ignores an order that is invalid or belongs to another ciphertext', () => {
  const { order } = splitKeyOrder(attachKeyOrder(buildSealed('one'), plain));
  assert.equal(restoreKeyOrder(decrypted, joinKeyOrder(buildSealed('two'), order)), decrypted);
  for (const invalidOrder of ['one 0', 'one 0,0,0,0,0', 'one z,1,2,3,4', `${order},0`, 'one'])
    assert.equal(
      restoreKeyOrder(decrypted, joinKeyOrder(buildSealed('one'), invalidOrder)),
      decrypted,
      invalidOrder,
    );
});
