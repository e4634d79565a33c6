import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, type ErrorCode } from '@colonnade/contracts';
import { packError, toStoreError, unpackError } from './errors.ts';

const sqliteError = (errcode: number) =>
  Object.assign(new Error('said by SQLite'), { code: 'ERR_SQLITE_ERROR', errcode });

test('converts anything thrown into a ColonnadeError', () => {
  const cases: readonly (readonly [unknown, ErrorCode])[] = [
    [sqliteError(5), 'unavailable'],
    [sqliteError(261), 'unavailable'],
    [sqliteError(13), 'unavailable'],
    [sqliteError(11), 'unavailable'],
    [sqliteError(778), 'unavailable'],
    [sqliteError(2067), 'already_exists'],
    [sqliteError(1555), 'already_exists'],
    [sqliteError(787), 'internal'],
    [sqliteError(1), 'internal'],
    [Object.assign(new Error('x'), { code: 'ENOSPC' }), 'unavailable'],
    [Object.assign(new Error('x'), { code: 'ERR_INVALID_STATE' }), 'unavailable'],
    [Object.assign(new Error('x'), { code: 'ERR_INVALID_ARG_TYPE' }), 'internal'],
    [new TypeError('x'), 'internal'],
    ['a string', 'internal'],
    [undefined, 'internal'],
    [null, 'internal'],
    [new ColonnadeError('conflict', 'x'), 'conflict'],
  ];
  for (const [error, code] of cases) assert.equal(toStoreError(error).code, code, String(error));
});

test('an error keeps its code, field and cause when passed between threads', () => {
  const sent = structuredClone(packError(new ColonnadeError('conflict', 'why', { field: 'parentId' })));
  const { code, message, field, cause } = unpackError(sent);
  assert.deepEqual(
    { code, message, field, cause },
    { code: 'conflict', message: 'why', field: 'parentId', cause: undefined },
  );
  const diskFullError = unpackError(structuredClone(packError(sqliteError(13))));
  assert.deepEqual([diskFullError.code, diskFullError.reason], ['unavailable', 'store_unwritable']);
  assert.equal((diskFullError.cause as Error).message, 'said by SQLite');
});
