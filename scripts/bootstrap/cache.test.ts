import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, it } from 'node:test';
import { tempDir } from '../../test/support/temp.ts';
import { installOnce, resolveCache } from './cache.mjs';

describe('resolveCache', () => {
  it("prefers the requested folder, then the user's cache, then the checkout", async () => {
    await using dir = await tempDir('cache');
    const resolvePath = (...segments: string[]) => path.join(dir.path, ...segments);
    // Put a file where the folder should be, because permissions wouldn't stop root.
    await writeFile(resolvePath('file'), '');
    assert.equal(
      resolveCache(resolvePath('checkout'), { COLONNADE_CACHE: resolvePath('asked') }),
      resolvePath('asked'),
    );
    assert.equal(
      resolveCache(resolvePath('checkout'), { XDG_CACHE_HOME: resolvePath('xdg') }),
      resolvePath('xdg', 'colonnade'),
    );
    assert.equal(
      resolveCache(resolvePath('checkout-2'), { XDG_CACHE_HOME: '/proc/none' }),
      resolvePath('checkout-2', '.colonnade', 'cache'),
    );
    assert.equal(
      resolveCache(resolvePath('checkout'), { XDG_CACHE_HOME: resolvePath('file') }),
      resolvePath('checkout', '.colonnade', 'cache'),
    );
  });

  it('fails if the requested folder is not writable', async () => {
    await using dir = await tempDir('cache');
    await writeFile(path.join(dir.path, 'file'), '');
    const configuredDir = path.join(dir.path, 'file', 'cache');
    assert.throws(() => resolveCache(dir.path, { COLONNADE_CACHE: configuredDir }), /cache is not writable/);
  });
});

describe('installOnce', () => {
  it('exposes a folder only once it is complete, and cleans up after killed runs', async () => {
    await using dir = await tempDir('cache');
    const target = path.join(dir.path, 'tool-1');
    await mkdir(`${target}.left.partial`);
    await mkdir(path.join(dir.path, 'tool-2.other.partial'));
    const failing = installOnce(target, async (partial) => {
      await writeFile(path.join(partial, 'half'), '');
      throw new Error('no network');
    });
    await assert.rejects(failing, /no network/);
    assert.ok(!existsSync(target));
    await installOnce(target, async (partial) => {
      await writeFile(path.join(partial, 'whole'), '');
      assert.ok(!existsSync(target));
    });
    assert.deepEqual(await readdir(target), ['whole']);
    assert.deepEqual((await readdir(dir.path)).sort(), ['tool-1', 'tool-2.other.partial']);
    await installOnce(target, () => assert.fail('it is there already'));
  });
});
