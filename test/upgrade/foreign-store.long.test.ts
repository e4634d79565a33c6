import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import { needsMigration } from '@colonnade/estate-store';
import { findFreePort } from '@colonnade/test-support/free-port';
import { skipWithout } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { waitForInstallationId } from './installation-id.ts';
import { startSite } from './stored/site.ts';

const skip = await skipWithout('nats', 'redis');

test("another installation's store is migrated only on purpose", { skip, timeout: 600_000 }, async () => {
  await using production = await tempDir('production');
  await using trial = await tempDir('trial');
  const options = { release: '0.7', exchangePort: await findFreePort() } as const;
  {
    await using site = await startSite('release', { ...options, dir: production.path, settings: {} });
    await waitForInstallationId(() => site.send('GET /health'));
  }
  const store = { kind: 'sqlite', path: `${production.path}/.colonnade/data/estate/estate.sqlite` } as const;
  const startTrial = (settings: Record<string, string>) =>
    startSite('checkout', { ...options, dir: trial.path, settings });
  {
    await using site = await startTrial({});
    await waitForInstallationId(() => site.send('GET /health'));
  }
  const STORE_URL = `sqlite://${store.path}`;
  const assertRefused = async (message: RegExp) => {
    await assert.rejects(async () => (await startTrial({ STORE_URL }))[Symbol.asyncDispose](), message);
    assert.equal(await needsMigration(store), true);
  };
  await assertRefused(/the store was not migrated, because it belongs to the installation/u);
  {
    // Stores of 0.6.0 and earlier have no ID.
    using db = new DatabaseSync(store.path);
    db.exec("DELETE FROM notes WHERE id = 'installation'");
  }
  await assertRefused(/the store was not migrated, because it belongs to an older installation/u);

  await using _site = await startTrial({ STORE_URL, STORE_RESTORED: 'true' });
  assert.equal(await needsMigration(store), false);
});
