import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, type ErrorCode } from '@colonnade/contracts';
import {
  Int32,
  MongoBulkWriteError,
  MongoInvalidArgumentError,
  MongoNetworkError,
  MongoServerError,
  MongoServerSelectionError,
} from 'mongodb';
import {
  getDuplicateKeyFields,
  isRetryable,
  isWriteConflict,
  staleReadError,
  toMongoStoreError,
} from './errors.ts';

/** The error that the driver throws when it loses the primary during `insertMany`. */
const bulkNetworkError = new MongoBulkWriteError(
  new MongoNetworkError('connection closed') as never,
  {} as never,
);

const serverError = (code: number, overrides: object = {}) =>
  new MongoServerError({ message: 'E11000 dup key: { name: "a secret name" }', code, ...overrides });

test("tells Atlas's errors apart by their text, because they share a code", () => {
  const explain = (message: string) => toMongoStoreError(serverError(8000, { message })).message;
  assert.match(explain('bad auth : authentication failed'), /password/u);
  assert.match(explain('user is not allowed to do action [find] on [db.pillars]'), /lacks a privilege/u);
  assert.match(explain('anything else'), /its console/u);
});

test('converts anything thrown into a ColonnadeError', () => {
  const cases: readonly (readonly [unknown, ErrorCode])[] = [
    [serverError(112), 'unavailable'],
    [serverError(50), 'unavailable'],
    [serverError(10107), 'unavailable'],
    [serverError(99999, { errorLabels: ['TransientTransactionError'] }), 'unavailable'],
    [serverError(11000), 'already_exists'],
    [serverError(10334), 'too_large'],
    [serverError(13), 'misconfigured'],
    [serverError(18), 'misconfigured'],
    [serverError(2), 'internal'],
    [new MongoNetworkError('connection closed'), 'unavailable'],
    [bulkNetworkError, 'unavailable'],
    [new MongoServerSelectionError('nobody there', {} as never), 'unavailable'],
    [new MongoInvalidArgumentError('x'), 'internal'],
    [Object.assign(new Error('x'), { code: 'ENOENT' }), 'misconfigured'],
    [Object.assign(new Error('x'), { code: 'ERR_OSSL_PEM_NO_START_LINE' }), 'misconfigured'],
    [Object.assign(new Error('x'), { code: 'ECONNRESET' }), 'unavailable'],
    [Object.assign(new Error('x'), { code: 'EPIPE' }), 'unavailable'],
    [Object.assign(new TypeError('x'), { code: 'ERR_INVALID_ARG_TYPE' }), 'internal'],
    [new TypeError('x'), 'internal'],
    ['a string', 'internal'],
    [undefined, 'internal'],
    [new ColonnadeError('conflict', 'x'), 'conflict'],
  ];
  for (const [error, code] of cases) assert.equal(toMongoStoreError(error).code, code, String(error));
});

test('neither the message nor the cause quotes what the server said about a document', () => {
  const error = toMongoStoreError(serverError(11000, { keyValue: { name: 'a secret name' } }));
  assert.doesNotMatch(`${error.message} ${String(error.cause)} ${JSON.stringify(error.cause)}`, /secret/u);
});

test('distinguishes retryable errors from permanent ones', () => {
  const transient = { errorLabels: ['TransientTransactionError'] };
  for (const error of [serverError(112, transient), serverError(11601), staleReadError(), bulkNetworkError])
    assert.ok(isRetryable(error));
  for (const error of [serverError(11000), new ColonnadeError('unavailable', 'x'), undefined]) {
    assert.ok(!isRetryable(error));
  }
  assert.ok(isWriteConflict(serverError(112)) && !isWriteConflict(serverError(11000)));
});

test('a duplicate key error identifies its index', () => {
  const keyPattern = { pid: 1 };
  assert.deepEqual(getDuplicateKeyFields(serverError(11000, { keyPattern })), ['pid']);
  assert.deepEqual(getDuplicateKeyFields(new MongoServerError({ code: new Int32(11000), keyPattern })), [
    'pid',
  ]);
  assert.equal(getDuplicateKeyFields(serverError(112)), undefined);
});
