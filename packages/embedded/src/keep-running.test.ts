import assert from 'node:assert/strict';
import { open, readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { tempDir } from '@colonnade/test-support/temp';
import { keepRunning } from './keep-running.ts';
import type { RunningServer } from './servers/index.ts';

const MIB = 2 ** 20;

test('an open log is rotated only if it has a limit and has reached it', async () => {
  await using dir = await tempDir('logs');
  const logFile = path.join(dir.path, 'server.log');
  await using log = await open(logFile, 'a', 0o600);
  await log.write(Buffer.alloc(MIB));
  const sizes = [];
  for (const maxMib of [undefined, 2, 1]) {
    const stopped = new AbortController();
    const waitForUnexpectedExit = () => setImmediate().then(() => stopped.abort());
    const server = { logFile, waitForUnexpectedExit } as unknown as RunningServer;
    await keepRunning('server', server, assert.fail, stopped.signal, maxMib);
    sizes.push((await log.stat()).size);
  }
  assert.deepEqual(sizes, [MIB, MIB, 0]);
  await log.write('later');
  const { size, mode } = await stat(`${logFile}.1`);
  assert.deepEqual([await readFile(logFile, 'utf8'), size, mode & 0o777], ['later', MIB, 0o600]);
});
