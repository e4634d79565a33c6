import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { OPERATIONS, WORKLOAD_PERMISSIONS } from '@colonnade/contracts';

/** The console's counterparts of `events list`, `events dead` and `service get`. */
const CONSOLE_OPERATIONS = ['GET /services/:id/events', 'GET /services/:id/enrolments'];

// The types ensure that a command calls an operation that exists. This test covers the other direction.
test('every user-facing operation is called by a command', () => {
  const sources = globSync(path.join(import.meta.dirname, '../src/**/*.ts'))
    .filter((file) => !file.endsWith('.test.ts'))
    .map((file) => readFileSync(file, 'utf8'))
    .join('\n');
  const workloadPermissions = new Set<string>(WORKLOAD_PERMISSIONS);
  const uncalled = OPERATIONS.filter(({ permission }) => !workloadPermissions.has(permission))
    .map(({ name }) => name)
    // `OperationResponse<'GET /x'>` is a type, not a call.
    .filter((name) => !new RegExp(`(?<!<)'${name}'`, 'u').test(sources));
  assert.deepEqual(uncalled, CONSOLE_OPERATIONS);
});
