import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ColonnadeError } from '@colonnade/contracts';
import { type Document, MongoNetworkError, MongoServerError, Timestamp } from 'mongodb';
import { SCHEMA_VERSION } from '../migrations/mongo.ts';
import { readNewestClock } from './clock.ts';
import type { Connection } from './connection.ts';
import { createFreshClockReader } from './fresh-clock.ts';
import { createSnapshotReader } from './snapshot.ts';
import { createWriteQueue } from './write-queue.ts';

/**
 * Simulates a primary that does not yet know it has been replaced, which a single real server cannot do. Its
 * transactions see older clocks, while the linearizable read goes to the majority.
 */
function createStaleConnection({
  newest,
  inTransactions,
}: {
  newest: number;
  inTransactions: number[];
}): Connection {
  const clockAt = (tick: number) => ({
    _id: 'clock',
    schema_version: SCHEMA_VERSION,
    incarnation: 'one',
    tick,
    changes_floor: 0,
  });
  const session = {
    id: { id: { buffer: new Uint8Array(16) } },
    operationTime: 1,
    advanceOperationTime: () => {},
    startTransaction: () => {},
    inTransaction: () => false,
    commitTransaction: async () => {},
    endSession: async () => {},
  };
  const nextTick = () => (inTransactions.length > 1 ? inTransactions.shift() : inTransactions[0]) as number;
  const succeed = async () => ({ matchedCount: 1 });
  return {
    client: { startSession: () => session },
    limit: { maxTimeMS: 1000 },
    use: (run: () => Promise<unknown>) => run(),
    tables: {
      meta: {
        findOne: async (_: object, options: object) => clockAt('session' in options ? nextTick() : newest),
        updateOne: succeed,
      },
      writers: { updateOne: succeed, deleteOne: succeed },
      changes: { find: () => ({ toArray: async () => [] }) },
      masters: { find: () => ({ toArray: async () => [] }) },
    },
  } as unknown as Connection;
}

const openSnapshotReader = (connection: Connection, timeoutMs: number) =>
  createSnapshotReader(connection, () => readNewestClock(connection), timeoutMs);

const OPTIONS = { changeTicksKept: 10, writeTimeoutMs: 30_000 };

const refuseAt = (tick: number) => async (group: { clock: { tick: number } }) => {
  if (group.clock.tick === tick) throw new ColonnadeError('precondition_failed', 'as of an older state');
  return group.clock.tick;
};

test('reruns a job that was refused on the basis of stale data', async () => {
  const queue = createWriteQueue(createStaleConnection({ newest: 2, inTransactions: [1, 1, 2] }), OPTIONS);
  assert.equal(await queue.run(refuseAt(1)), 2);
});

test('returns a refusal immediately if it is based on the newest data', async () => {
  const queue = createWriteQueue(createStaleConnection({ newest: 2, inTransactions: [2, 3] }), OPTIONS);
  await assert.rejects(queue.run(refuseAt(2)), { code: 'precondition_failed' });
});

test('returns neither refusals nor snapshots when only stale data is available', async () => {
  const connection = createStaleConnection({ newest: 2, inTransactions: [1] });
  const queue = createWriteQueue(connection, { ...OPTIONS, writeTimeoutMs: 200 });
  await assert.rejects(queue.run(refuseAt(1)), { code: 'unavailable' });
  const query = { since: undefined, scopes: [], collections: false, masters: ['m1'], minions: [] };
  await assert.rejects(openSnapshotReader(connection, 200)(query), { code: 'unavailable' });
});

test('rereads a snapshot until it is as new as the clock that was read first', async () => {
  const connection = createStaleConnection({ newest: 5, inTransactions: [3, 4, 6] });
  const query = { since: undefined, scopes: [], collections: false, masters: ['m1'], minions: [] };
  assert.equal((await openSnapshotReader(connection, 30_000)(query)).clock.tick, 6);
});

/** Warms up a reader until it reads rows without a transaction, and returns its next read. */
async function warmUpReader(connection: Connection) {
  const read = openSnapshotReader(connection, 30_000);
  const query = { since: undefined, scopes: [], collections: false, masters: ['m1'], minions: [] };
  const { clock: since } = await read(query);
  await read({ ...query, since, masters: [] });
  return () => read({ ...query, since });
}

test('discards rows read without a transaction if a write came after the newest clock', async () => {
  const read = await warmUpReader(createStaleConnection({ newest: 5, inTransactions: [5, 6] }));
  assert.equal((await read()).clock.tick, 6);
});

test('discards rows read without a transaction if they are older than the newest clock', async () => {
  const connection = createStaleConnection({ newest: 5, inTransactions: [5] });
  const read = await warmUpReader(connection);
  Object.assign(connection, createStaleConnection({ newest: 6, inTransactions: [5, 6] }));
  assert.equal((await read()).clock.tick, 6);
});

test('if the read without a transaction fails, a transaction reads the rows', async (t) => {
  const connection = createStaleConnection({ newest: 5, inTransactions: [5] });
  const read = await warmUpReader(connection);
  const find = t.mock.method(connection.tables.masters, 'find');
  find.mock.mockImplementationOnce(() => {
    throw new MongoNetworkError('the primary is gone');
  });
  assert.equal((await read()).clock.tick, 5);
  assert.equal(find.mock.callCount(), 2);
});

/** Opens a reader that relies on the term of a simulated set, whose log grows by one write per tick. */
async function openFreshReader(t: TestContext) {
  // With time stopped, a busy machine cannot make an answer late.
  t.mock.method(performance, 'now', () => 0);
  const hosts = ['a:1', 'b:1', 'c:1'];
  const set = { tick: 0, finds: [] as string[] };
  const ask = t.mock.fn(async (): Promise<Document[]> => {
    const opTime = { t: 1, ts: new Timestamp({ t: set.tick, i: 1 }) };
    return hosts.map((me, index) => ({
      me,
      hosts,
      isWritablePrimary: index === 0,
      secondary: index > 0,
      topologyVersion: { processId: me },
      lastWrite: { opTime, majorityOpTime: opTime },
    }));
  });
  const findOne = t.mock.fn(async (_: object, { session, readConcern }: Document) => {
    set.finds.push(readConcern.level);
    // A majority read may lag as far as its session allows.
    const tick = readConcern.level === 'linearizable' ? set.tick : session.seconds;
    return { schema_version: SCHEMA_VERSION, incarnation: 'one', tick, changes_floor: 0 };
  });
  const startSession = () => ({
    seconds: 0,
    advanceOperationTime({ t: seconds }: Timestamp) {
      this.seconds = seconds;
    },
    async [Symbol.asyncDispose]() {},
  });
  const readClock = createFreshClockReader({
    client: { startSession },
    tables: { meta: { findOne } },
    witnesses: { areKnown: () => true, ask },
  } as unknown as Connection);
  for (set.tick of [1, 2, 3, 4]) await readClock().then(() => nextTurn());
  const read = async () => {
    set.finds = [];
    return [(await readClock()).tick, ...set.finds];
  };
  return { set, ask, findOne, read };
}

test("reads the clock again only when the primary's log has grown, and waits for its end", async (t) => {
  const { set, read } = await openFreshReader(t);
  assert.deepEqual(await read(), [4]);
  set.tick = 5;
  assert.deepEqual(await read(), [5, 'majority']);
});

for (const [problem, answer] of Object.entries({
  refuses: () => Promise.reject(new MongoNetworkError('refused')),
  hangs: () => Promise.withResolvers<Document[]>().promise,
}))
  test(`falls back to linearizable reads, and stops asking, when a member ${problem}`, async (t) => {
    const { set, ask, read } = await openFreshReader(t);
    ask.mock.resetCalls();
    ask.mock.mockImplementation(answer);
    for (set.tick of [5, 6, 7]) assert.deepEqual(await read(), [set.tick, 'linearizable']);
    assert.equal(ask.mock.callCount(), 1);
  });

test('falls back if the majority read fails, but does not wait twice for a stalled majority', async (t) => {
  const { set, findOne, read } = await openFreshReader(t);
  set.tick = 5;
  findOne.mock.mockImplementationOnce(() => Promise.reject(new MongoNetworkError('the primary is gone')));
  assert.deepEqual(await read(), [5, 'linearizable']);
  findOne.mock.mockImplementationOnce(() => Promise.reject(new MongoServerError({ code: 50 })));
  await assert.rejects(read(), { code: 50 });
});
