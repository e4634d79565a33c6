import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readdir, writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import path from 'node:path';
import { describe, it } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { tempDir } from '../../test/support/temp.ts';
import { withLock } from './lock.mjs';

describe('withLock', () => {
  it('admits one holder at a time and leaves no files behind', async () => {
    await using dir = await tempDir('lock');
    const file = path.join(dir.path, 'some.lock');
    let activeCount = 0;
    let maxActive = 0;
    const work = async () => {
      maxActive = Math.max(maxActive, ++activeCount);
      await setImmediate();
      activeCount -= 1;
    };
    await Promise.all(Array.from({ length: 5 }, () => withLock(file, work)));
    assert.equal(maxActive, 1);
    assert.deepEqual(await readdir(dir.path), []);
  });

  it('takes over the lock of a dead process', async () => {
    await using dir = await tempDir('lock');
    const file = path.join(dir.path, 'some.lock');
    const { pid } = spawnSync(process.execPath, ['--version']);
    await writeFile(file, `${pid} ${hostname()} abc`);
    let activeCount = 0;
    let maxActive = 0;
    const work = async () => {
      maxActive = Math.max(maxActive, ++activeCount);
      await setImmediate();
      activeCount -= 1;
    };
    await Promise.all(Array.from({ length: 5 }, () => withLock(file, work)));
    assert.equal(maxActive, 1);
    assert.deepEqual(await readdir(dir.path), []);
  });

  it('releases the lock when the work fails', async () => {
    await using dir = await tempDir('lock');
    const file = path.join(dir.path, 'some.lock');
    const failing = withLock(file, async () => {
      assert.ok(existsSync(file));
      throw new Error('the work failed');
    });
    await assert.rejects(failing, /the work failed/);
    assert.equal(await withLock(file, async () => 1), 1);
  });
});
