import assert from 'node:assert/strict';
import { test } from 'node:test';
import { canonicalText, orderedText, parseValue } from '@colonnade/value';
import { carryOrder, joinOrder, keepOrder, restoreOrder, splitOrder } from './secret-order.ts';

const TEXT = '{"z":[{"b":1,"a":{}}],"22":2,"🦊":1,"\uffff":2,"__proto__":{"9":1,"10":2}}';
const plain = parseValue(TEXT);
const decrypted = parseValue(canonicalText(plain));
const buildSealed = (nonce: string) => ({ $enc: { nonce_b64: nonce } });

test('restores the key order, even after the value is encrypted again', () => {
  const stored = keepOrder(buildSealed('one'), plain);
  assert.equal(orderedText(restoreOrder(decrypted, stored)), TEXT);
  assert.equal(orderedText(restoreOrder(decrypted, carryOrder(buildSealed('two'), stored))), TEXT);
});

test('the order stores only positions, so it does not depend on the key names', () => {
  const computeOrder = (text: string) => splitOrder(keepOrder(buildSealed('one'), parseValue(text))).order;
  assert.equal(computeOrder('{"root":{"pin":1,"key":2},"admin":3}'), 'one 1,0,1,0');
  assert.equal(computeOrder('{"z":{"b":"x","a":"y"},"c":null}'), 'one 1,0,1,0');
});

test('stores no order for a value whose keys are sorted', () => {
  assert.deepEqual(keepOrder(buildSealed('one'), decrypted), buildSealed('one'));
});

test('ignores an order that is invalid or belongs to another ciphertext', () => {
  const { order } = splitOrder(keepOrder(buildSealed('one'), plain));
  assert.equal(restoreOrder(decrypted, joinOrder(buildSealed('two'), order)), decrypted);
  for (const invalidOrder of ['one 0', 'one 0,0,0,0,0', 'one z,1,2,3,4', `${order},0`, 'one'])
    assert.equal(
      restoreOrder(decrypted, joinOrder(buildSealed('one'), invalidOrder)),
      decrypted,
      invalidOrder,
    );
});
