import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findSqliteVersionProblem } from './version.ts';

test('warns about SQLite versions before 3.51.3', () => {
  for (const version of ['3.46.1', '3.50.4', '3.51.2'])
    assert.match(findSqliteVersionProblem(version) ?? '', /24\.15/u);
  for (const version of ['3.51.3', '3.51.10', '3.52.0', '4.0.0'])
    assert.equal(findSqliteVersionProblem(version), undefined);
});
