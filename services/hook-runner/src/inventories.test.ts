import assert from 'node:assert/strict';
import { readdir, readFile, utimes } from 'node:fs/promises';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { getRejectedInventoryFolder, writeRejectedInventory } from './inventories.ts';

test("limits the number of failed inventories by removing the oldest, and keeps the current run's file", async () => {
  await using dir = await tempDir('inventories');
  const config = { stateDir: dir.path };
  for (let i = 0; i < 30; i += 1) {
    const { RUDDER_INVENTORY_PATH: file = '' } = await writeRejectedInventory(
      config,
      { id: `e:${i}`, inventory: `${i}` },
      8,
    );
    assert.equal(await readFile(file, 'utf8'), `${i}`);
    await utimes(file, i, i);
    assert.ok((await readdir(getRejectedInventoryFolder(config))).length <= 8);
  }
});

test('runs for other events get no inventory file', async () => {
  await using dir = await tempDir('inventories');
  assert.deepEqual(await writeRejectedInventory({ stateDir: dir.path }, { id: 'e:1' }), {});
});
