import assert from 'node:assert/strict';
import { StatementSync } from 'node:sqlite';
import { test } from 'node:test';
import { prepareRunner } from '@colonnade/test-support/hook-runner/harness';
import { waitFor } from '@colonnade/test-support/wait-for';

test('reads of the store that throw fail one job, while the leader and its consumers keep running', async (t) => {
  await using prepared = await prepareRunner();
  await prepared.addHook('pillar-changed', '10', 'echo "$COLONNADE_EVENT_SUBJECT" >> $OUT');
  const { all } = StatementSync.prototype;
  t.mock.method(StatementSync.prototype, 'all', function (this: StatementSync, ...values: unknown[]) {
    if (this.sourceSQL.includes('AS ageMs FROM retries')) throw new Error('disk I/O error');
    return Reflect.apply(all, this, values);
  });
  await prepared.start();
  const failures = () => prepared.findLogEntries('cannot retry an event whose hooks failed');
  await waitFor('a second failure', () => failures().length >= 2);
  assert.deepEqual(prepared.findLogEntries('cannot become the leader; trying again'), []);
  await prepared.publish('pillar.updated', '/pillars/1', { pid: 'p' });
  await waitFor('its hook', async () => (await prepared.readOutput()).includes('/pillars/1'));
});
