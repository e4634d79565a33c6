import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { followLog } from './follow.ts';

test('the last lines are found from the end of the log, however long they are', async (t) => {
  await using dir = await tempDir('follow');
  const log = path.join(dir.path, 'audit.log');
  const lines = Array.from({ length: 300 }, (_, i) => `${i} ${'é'.repeat(i === 297 ? 100_000 : i * 3)}`);
  await writeFile(log, `${lines.join('\n')}\nunfinished`);
  const matches = t.mock.fn((_line: string) => true);
  const readLast = (last: number) =>
    Array.fromAsync(followLog(log, { last, follow: false, matches, signal: t.signal }));
  assert.deepEqual(await readLast(5), lines.slice(-5));
  assert.equal(matches.mock.callCount(), 5);
  assert.deepEqual(await readLast(1000), lines);
});
