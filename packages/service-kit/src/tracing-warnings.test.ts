import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { test } from 'node:test';
import { createTracingWarner } from './tracing-warnings.ts';

test('a collector that refuses every batch causes one short line, outside any request', () => {
  const request = new AsyncLocalStorage<string>();
  const lines: unknown[] = [];
  const warn = createTracingWarner({
    warn: (fields: unknown) => void lines.push([fields, request.getStore()]),
  });
  const refusal = JSON.stringify({ stack: 'Error\n  at export', message: 'Unauthorized', code: '401' });
  for (const id of ['first', 'second']) request.run(id, warn, refusal);
  assert.deepEqual(lines, [[{ reason: '401 Unauthorized' }, undefined]]);
});
