import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import { ColonnadeError } from '@colonnade/contracts';
import { type EstateStore, openSqliteStore } from '@colonnade/estate-store';
import { checkFlowStates } from '@colonnade/health';
import { tempDir } from '@colonnade/test-support/temp';
import { createFlowHealthRegistry, type MetricFactory } from '../../../../packages/service-kit/src/flow.ts';
import { recordMinionEvidence } from '../minions/states/record.ts';
import { withWriteHealthTracking } from './store-writes.ts';

test('a locked store is urgent whoever writes to it, until a write succeeds', async () => {
  await using dir = await tempDir('store-writes');
  const path = `${dir.path}/estate.sqlite`;
  let nowMs = 0;
  const meters = { counter: () => ({ inc() {} }), gauge: () => ({}) } as unknown as MetricFactory;
  const flows = createFlowHealthRegistry(meters, () => nowMs);
  await using store = withWriteHealthTracking(await openSqliteStore({ path, busyTimeoutMs: 10 }), flows);
  const record = { id: 'east', envs: [], tokenIds: [], onUnknownMinion: 'refuse' as const };
  const create = () =>
    store.write({
      mutations: [{ kind: 'master.put', expect: 'absent', record }],
      events: [],
      by: 't',
      atMs: 1,
    });
  const lease = () => store.acquireLease('job', 'me', 1000);
  const recordEvidence = () => recordMinionEvidence(store, { masters: [{ id: 'east' }] });
  const getProblemsAfter = async (...writes: (() => Promise<unknown>)[]) => {
    for (const write of writes) {
      nowMs += 10_000;
      await assert.rejects(write);
    }
    return checkFlowStates(flows.readFlows()).map(({ problem }) => problem);
  };
  await create();
  assert.deepEqual(
    await getProblemsAfter(create, create, create),
    [],
    'a conflict is no failure of the store',
  );

  using db = new DatabaseSync(path);
  db.exec('BEGIN IMMEDIATE');
  const [problem] = await getProblemsAfter(lease, recordEvidence, create);
  assert.deepEqual([problem?.urgency, problem?.title], ['now', 'Writes to the store keep failing']);
  assert.match(String(problem?.detail), /locked by another writer.*fuser/u);
  db.exec('ROLLBACK');
  await lease();
  assert.deepEqual(await getProblemsAfter(), []);
});

for (const [description, overrides] of Object.entries({
  "a lease or a token's use on MongoDB": {
    file: undefined,
    acquireLease: async () => ({}),
    recordTokenUse() {},
  },
  'a lease that SQLite refuses': { acquireLease() {} },
}))
  test(`${description} does not clear failed transactions`, async () => {
    const flows = createFlowHealthRegistry(
      { counter: () => ({ inc() {} }), gauge: () => ({}) } as unknown as MetricFactory,
      () => 0,
    );
    let isFull = true;
    const write = async () => {
      if (isFull) throw new ColonnadeError('unavailable', 'the disk is full');
    };
    const store = withWriteHealthTracking({ write, ...overrides } as unknown as EstateStore, flows);
    await assert.rejects(store.write({} as never));
    await store.acquireLease('job', 'me', 1000);
    if ('recordTokenUse' in overrides) await store.recordTokenUse('id', 1);
    assert.equal(flows.readFlows()[0]?.failures?.count, 1);
    isFull = false;
    await store.write({} as never);
    assert.deepEqual(flows.readFlows(), []);
  });
