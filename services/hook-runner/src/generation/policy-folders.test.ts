import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError } from '@colonnade/contracts';
import { catchFolderProblem } from './policy-folders.ts';

test('returns errors that affect one folder, and throws disk-wide errors and non-file errors', async () => {
  const findProblem = (error: Error) => catchFolderProblem(() => Promise.reject(error));
  const fileSystemError = (code: string) => Object.assign(new Error('no'), { code, syscall: 'open' });
  assert.equal(await findProblem(fileSystemError('ENOTDIR')), 'its folder cannot be used: ENOTDIR');
  assert.equal(await catchFolderProblem(async () => {}), undefined);
  await assert.rejects(findProblem(fileSystemError('ENOSPC')), { code: 'ENOSPC' });
  await assert.rejects(findProblem(new ColonnadeError('conflict', 'another leads')), { code: 'conflict' });
});
