import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { formatLegacyLine } from './line-format.ts';

const fixture = (name: string) =>
  readFileSync(new URL(`../../test/fixtures/${name}`, import.meta.url), 'utf8')
    .trimEnd()
    .split('\n');

test('legacy lines match the output of EventString in k8s.io/apiserver 0.37.2, in UTC', () => {
  const lines = fixture('legacy-events.jsonl').map((line) => formatLegacyLine(JSON.parse(line)));
  assert.deepEqual(lines, fixture('legacy-lines.txt'));
});
