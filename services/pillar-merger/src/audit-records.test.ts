import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AuditOutcome, AuditRequest } from '@colonnade/audit';
import { createRefusalRecorder, type MergeRefusal } from './audit-records.ts';

const buildRefusal = (master = 'm1'): MergeRefusal => ({
  code: 'forbidden',
  reason: 'the pillarenv is not meant for this minion',
  master,
  minionId: 'web-1',
  pillarenv: 'task:1',
});

/** Collects audit records, and fails while `away` is set. */
function createRecorder() {
  const records: (AuditRequest & AuditOutcome)[] = [];
  const state = { isDown: false };
  const begin = (request: AuditRequest) => {
    const complete = async (outcome: AuditOutcome) => {
      if (state.isDown) throw new Error('away');
      records.push({ ...request, ...outcome });
    };
    const completeBatched = complete;
    const completeUntilStored = complete;
    return { auditID: 'x', received: async () => {}, complete, completeBatched, completeUntilStored };
  };
  return { records, state, auditor: { begin } };
}

const getSuppressedCount = (record: AuditOutcome | undefined) =>
  record?.annotations?.['colonnade/not-recorded'];

test('refusals are recorded at a limited rate per master, and the rest are counted in a later record', async () => {
  const { records, auditor } = createRecorder();
  const refusals = createRefusalRecorder({ auditor, burst: 3, perSecond: 0, onError: () => assert.fail() });
  for (let i = 0; i < 10; i++) await refusals.record(buildRefusal());
  await refusals.record(buildRefusal('m2'));
  assert.deepEqual(
    records.map(({ user }) => user.username),
    ['master:m1', 'master:m1', 'master:m1', 'master:m2'],
  );
  await refusals[Symbol.asyncDispose]();
  assert.equal(records.length, 5);
  assert.equal(getSuppressedCount(records[4]), '7');
});

test('a later record lists a limited number of the skipped minions and pillarenvs, without duplicates', async () => {
  const { records, auditor } = createRecorder();
  const refusals = createRefusalRecorder({ auditor, burst: 1, perSecond: 0, onError: () => assert.fail() });
  await refusals.record(buildRefusal());
  for (const minionId of ['a', 'b', 'a', 'b']) await refusals.record({ ...buildRefusal(), minionId });
  for (let i = 0; i < 100; i++) await refusals.record({ ...buildRefusal(), pillarenv: `task:${i}` });
  await refusals[Symbol.asyncDispose]();
  assert.equal(getSuppressedCount(records[1]), '104');
  const samples = records[1]?.annotations?.['colonnade/not-recorded-first']?.split('\n');
  assert.deepEqual(samples?.slice(0, 3), ['a task:1', 'b task:1', 'web-1 task:0']);
  assert.equal(samples?.length, 32);
});

test('a failure to record a refusal throws, and loses no counts', async () => {
  const { records, state, auditor } = createRecorder();
  const errors: unknown[] = [];
  const refusals = createRefusalRecorder({
    auditor,
    burst: 2,
    perSecond: 0,
    onError: (error) => errors.push(error),
  });
  state.isDown = true;
  await assert.rejects(refusals.record(buildRefusal()), /away/u);
  await assert.rejects(refusals.record(buildRefusal()), /away/u);
  await refusals.record(buildRefusal());
  await refusals[Symbol.asyncDispose]();
  assert.equal(errors.length, 1);
  assert.equal(records.length, 0);
});
