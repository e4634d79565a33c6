import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { buildAsyncApi } from './asyncapi.ts';

test('asyncapi.generated.json matches the current contracts', () => {
  const file = new URL('../../asyncapi.generated.json', import.meta.url);
  const current = JSON.parse(JSON.stringify(buildAsyncApi()));
  assert.deepEqual(JSON.parse(readFileSync(file, 'utf8')), current, 'run: node scripts/write-asyncapi.ts');
});
