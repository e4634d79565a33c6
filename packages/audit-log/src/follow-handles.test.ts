// Node.js ends the process when it collects a file handle that is still open.
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { getFileHandlePrototype, listOpenStates } from '@colonnade/test-support/file-handles';
import { tempDir } from '@colonnade/test-support/temp';
import { followLog } from './follow.ts';

for (const [when, text] of [
  ['while it looks for the last line', 'line\n'],
  ['while it waits for new lines', ''],
] as const)
  test(`closes the log if a read fails ${when}`, async (t) => {
    await using dir = await tempDir('follow');
    const log = path.join(dir.path, 'audit.log');
    await writeFile(log, text);
    const read = t.mock.method(await getFileHandlePrototype(), 'read', () =>
      Promise.reject(new Error('EIO')),
    );
    const lines = followLog(log, { last: 0, follow: true, matches: () => true, signal: t.signal });
    await assert.rejects(lines.next(), /EIO/u);
    assert.deepEqual(listOpenStates(read.mock.calls), ['closed']);
  });
