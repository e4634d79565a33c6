import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { lockFolder } from './lock-folder.ts';

describe('the data folder lock', () => {
  let dir: string;
  before(async () => {
    dir = await mkdtemp(path.join(tmpdir(), 'colonnade-lock-'));
  });
  after(() => rm(dir, { recursive: true, force: true }));

  test('blocks a second caller until the first releases it', async () => {
    const deep = path.join(dir, 'a', 'b');
    const first = await lockFolder(deep);
    await assert.rejects(lockFolder(deep), { code: 'conflict' });
    await first[Symbol.asyncDispose]();
    await (await lockFolder(deep))[Symbol.asyncDispose]();
  });

  test('names its process from the moment it exists, so that nobody takes it for abandoned', async () => {
    const folder = path.join(dir, 'watched');
    const file = path.join(folder, 'lock');
    const locking = lockFolder(folder);
    for (;;) {
      // While this thread is blocked, the pending file operation finishes, but the next one cannot start.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
      if (existsSync(file)) break;
      await Promise.race([locking, setImmediate()]);
    }
    const firstContent = readFileSync(file, 'utf8');
    await (await locking)[Symbol.asyncDispose]();
    assert.equal(firstContent.split(' ')[0], String(process.pid));
    assert.deepEqual(await readdir(folder), []);
  });

  for (const [label, text] of [
    ['a process that has exited', '999999999 x'],
    ['a process whose PID has been reused', `${process.pid} another-boot/1`],
    ['an empty lock file', ''],
    ['a corrupt lock file', 'x\u0000y'],
  ] as const) {
    test(`can be taken over from ${label}`, async () => {
      await writeFile(path.join(dir, 'lock'), text);
      await (await lockFolder(dir))[Symbol.asyncDispose]();
    });
  }

  test('goes to only one of several callers that find it abandoned', async () => {
    const folder = await mkdtemp(path.join(dir, 'race-'));
    for (let round = 0; round < 10; round++) {
      await writeFile(path.join(folder, 'lock'), '999999999 x');
      const attempts = [];
      for (let caller = 0; caller < 8; caller++) {
        attempts.push(
          lockFolder(folder).then(
            () => 'locked',
            ({ code }) => code,
          ),
        );
        await readdir(folder);
      }
      assert.deepEqual(
        (await Promise.all(attempts)).filter((result) => result !== 'conflict'),
        ['locked'],
      );
    }
  });

  test('can be taken over after a process died while taking it over', async () => {
    const folder = await mkdtemp(path.join(dir, 'interrupted-'));
    for (const name of ['lock', 'lock.takeover']) await writeFile(path.join(folder, name), '999999999 x');
    await (await lockFolder(folder))[Symbol.asyncDispose]();
    assert.deepEqual(await readdir(folder), []);
  });

  test('names a folder that cannot be created, and says what to do', async () => {
    const file = path.join(dir, 'file');
    await writeFile(file, '');
    for (const bad of [file, path.join(file, 'below'), '/proc/x/y']) {
      await assert.rejects(lockFolder(bad), (error: Error & { code: string }) => {
        assert.equal(error.code, 'unavailable');
        assert.match(error.message, /--data/u);
        return true;
      });
    }
  });
});
