import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { hooksGetGeneration } from '../hooks/views.ts';
import { buildAsyncApi } from './asyncapi.ts';

test('asyncapi.generated.json matches the current contracts', () => {
  const file = new URL('../../asyncapi.generated.json', import.meta.url);
  const current = JSON.parse(JSON.stringify(buildAsyncApi()));
  assert.deepEqual(JSON.parse(readFileSync(file, 'utf8')), current, 'run: node scripts/write-asyncapi.ts');
});

test('the schemas of events allow new fields, while those of requests stay closed', () => {
  const channels = Object.entries(buildAsyncApi().channels as object);
  const closed = channels
    .filter(([, channel]) => JSON.stringify(channel).includes('"additionalProperties":false'))
    .map(([name]) => name);
  assert.deepEqual(
    closed.filter((name) => /^event-|^events-(?:external|dead)$/u.test(name)),
    [],
  );
  assert.ok(closed.includes(hooksGetGeneration.name));
});
