import assert from 'node:assert/strict';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { adviseOnRestoredMasters } from '../src/masters.ts';
import { openSecrets } from '../src/secrets.ts';

test('a restore names each master whose inventory token is newer than the backup', async () => {
  await using dir = await tempDir('restored-masters');
  const secrets = openSecrets(dir.path, true);
  const masters = ['kept', 'renewed', 'without'].map((id) => ({ id, inventoryTokenIds: ['earlier1'] }));
  for (const { id } of masters) secrets.put(`masters/${id}/users.acl`, 'user');
  secrets.put('masters/kept/inventory-token', `col_earlier1_${'a'.repeat(43)}`);
  secrets.put('masters/renewed/inventory-token', `col_later123_${'a'.repeat(43)}`);
  const advice = adviseOnRestoredMasters({ secrets }, masters);
  assert.equal(advice.length, 1);
  assert.match(String(advice), /inventory token.*"colonnade deploy master renewed --installer FILE"/u);
});
