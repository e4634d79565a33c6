import assert from 'node:assert/strict';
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
  const startTrial = async (settings: Record<string, string> = {}) => {
    const all = { STORE_URL: `sqlite://${store.path}`, ...settings };
    await using _site = await startSite('checkout', { ...options, dir: trial.path, settings: all });
  };
  await assert.rejects(startTrial(), /the store was not migrated, because it belongs to the installation/u);
  assert.equal(await needsMigration(store), true);

  // The keyring still isn't the store's, which `start` may report by failing.
  await startTrial({ STORE_RESTORED: 'true' }).catch(() => {});
  assert.equal(await needsMigration(store), false);
});
