import assert from 'node:assert/strict';
import { test } from 'node:test';
import { condenseLog } from '../src/text.ts';

test('a brief log keeps the messages of an error and its cause, and drops their stack traces', () => {
  const stack = 'Error: no "disk"\n    at open (C:\\)';
  const line = JSON.stringify({ err: { message: 'full', stack, cause: { message: 'ENOSPC', stack } } });
  assert.equal(
    condenseLog(`${line}\nplain`),
    '{"err":{"message":"full","cause":{"message":"ENOSPC"}}} | plain',
  );
});
