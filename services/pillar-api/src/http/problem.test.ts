import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, ERROR_CODES } from '@colonnade/contracts';
import { parseBody } from './body.ts';
import { fromHttpError, HTTP_PROBLEMS, toProblem } from './problem.ts';

test('every code has a status, and retryable errors use 409, 429 or 503', () => {
  for (const code of ERROR_CODES) {
    const { status, title } = HTTP_PROBLEMS[code];
    assert.ok(status >= 400 && status <= 504 && title !== '', code);
    // Clients honor `Retry-After` only for these statuses.
    if (new ColonnadeError(code, '').retryable) assert.ok([409, 429, 503].includes(status), code);
  }
});

test("an unknown error becomes internal with its message hidden, and a library's 4xx error becomes bad_request", () => {
  const internal = toProblem(fromHttpError(new Error('SECRET')), 'id');
  assert.equal(internal.status, 500);
  assert.doesNotMatch(JSON.stringify(internal), /SECRET/u);
  const client = toProblem(fromHttpError(Object.assign(new Error('SECRET'), { statusCode: 418 })), 'id');
  assert.deepEqual([client.status, client.code], [400, 'bad_request']);
  assert.doesNotMatch(JSON.stringify(client), /SECRET/u);
  for (const error of [undefined, null, 'text', 7]) assert.equal(fromHttpError(error).code, 'internal');
});

test('reports the position of an error in the body', () => {
  assert.throws(
    () => parseBody(Buffer.from('{"a":1,\n"a":2}')),
    (error) => {
      assert.ok(error instanceof ColonnadeError);
      const { position, code } = toProblem(error, 'id');
      assert.deepEqual([code, position?.line, position?.column], ['bad_request', 2, 1]);
      return true;
    },
  );
});
