import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import { forgetService, trackExpectedOptionalServices } from './optional-services.ts';

test('a service is forgotten only once it is known to have stopped', async () => {
  await using dir = await tempDir('optional-services');
  await using store = await openSqliteStore({ path: path.join(dir.path, 'estate.db') });
  const name = 'tls-rotator';
  await trackExpectedOptionalServices(store, [{ name }]);
  await assert.rejects(forgetService(store, name, [{ name }]), { code: 'conflict' });
  await assert.rejects(forgetService(store, name, undefined), { code: 'bus_unavailable' });
  assert.deepEqual(await trackExpectedOptionalServices(store, []), [name]);
  await forgetService(store, name, [{ name: 'pillar-api' }]);
  assert.deepEqual(await trackExpectedOptionalServices(store, []), []);
});
