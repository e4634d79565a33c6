import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Document, Timestamp } from 'mongodb';
import { createTermCheck, listWitnesses } from './term.ts';

const HOSTS = ['a:1', 'b:1', 'c:1'];

const toOpTime = (seconds: number, term = 7) => ({ t: term, ts: new Timestamp({ t: seconds, i: 1 }) });

/** The replies of a healthy set whose primary, `a`, has committed everything up to `seconds`. */
const buildReplies = (seconds: number): Document[] =>
  HOSTS.map((me, index) => ({
    me,
    setName: 'set',
    setVersion: 1,
    hosts: HOSTS,
    isWritablePrimary: index === 0,
    secondary: index > 0,
    topologyVersion: { processId: me },
    lastWrite: { opTime: toOpTime(index === 0 ? seconds : 1), majorityOpTime: toOpTime(seconds) },
  }));

function openCheck() {
  let next: Document[] | Promise<Document[]> = [];
  const check = createTermCheck(async () => await next);
  return (replies: typeof next) => {
    next = replies;
    return check();
  };
}

async function openProvenCheck() {
  const check = openCheck();
  for (const seconds of [1, 1, 2]) await check(buildReplies(seconds));
  return check;
}

test("returns the end of the primary's log once it has committed a write after the first agreement", async () => {
  const check = openCheck();
  for (const seconds of [1, 2, 2]) assert.equal(await check(buildReplies(seconds)), 'unproven');
  const [primary, ...others] = buildReplies(2);
  const uncommitted = { ...primary, lastWrite: { opTime: toOpTime(3), majorityOpTime: toOpTime(2) } };
  assert.equal(await check([uncommitted, ...others]), 'unproven');
  assert.deepEqual(await check(buildReplies(3)), { term: 7, time: toOpTime(3).ts });
});

test('returns the end of the log even if the primary does not yet count it as committed', async () => {
  const check = await openProvenCheck();
  const [primary, ...others] = buildReplies(2);
  const ahead = { ...primary, lastWrite: { opTime: toOpTime(3), majorityOpTime: toOpTime(2) } };
  assert.deepEqual(await check([ahead, ...others]), { term: 7, time: toOpTime(3).ts });
});

test('a round that began before the first agreement does not count toward the proof', async () => {
  const check = openCheck();
  const slow = Promise.withResolvers<Document[]>();
  const overlapping = check(slow.promise);
  await check(buildReplies(2));
  slow.resolve(buildReplies(1));
  await overlapping;
  assert.equal(await check(buildReplies(2)), 'unproven');
});

const DOUBTS: Record<string, Document> = {
  'is a primary too': { isWritablePrimary: true, secondary: false },
  'is recovering': { secondary: false },
  'has applied a later term': { lastWrite: { opTime: toOpTime(1, 8) } },
  'reports no term': { lastWrite: {} },
  'has another configuration version': { setVersion: 2 },
  'lists other members': { hosts: [...HOSTS, 'd:1'] },
  'belongs to another set': { setName: 'other' },
  'is really another member': { me: 'b:1' },
  'does not identify its process': { topologyVersion: undefined },
};

for (const [problem, fields] of Object.entries(DOUBTS))
  test(`doubts the primary if one member ${problem}`, async () => {
    const check = await openProvenCheck();
    const replies = buildReplies(2);
    assert.equal(await check(replies.with(2, { ...replies[2], ...fields })), 'doubtful');
  });

test('doubts the primary if it lists a member that was not asked', async () => {
  const check = await openProvenCheck();
  assert.equal(await check(buildReplies(2).map((reply) => ({ ...reply, passives: ['d:1'] }))), 'doubtful');
});

test('starts the proof again after a restart, a reconfiguration or an election', async () => {
  for (const fields of [
    { topologyVersion: { processId: 'new' } },
    { setVersion: 2 },
    { lastWrite: { opTime: toOpTime(3, 8), majorityOpTime: toOpTime(3, 8) } },
  ]) {
    const check = await openProvenCheck();
    assert.equal(await check(buildReplies(3).map((reply) => ({ ...reply, ...fields }))), 'unproven');
  }
});

test('asks every listed member, but none in a small set or one with an arbiter', () => {
  assert.deepEqual(listWitnesses({ hosts: HOSTS, passives: ['d:1'] }), [...HOSTS, 'd:1']);
  assert.deepEqual(listWitnesses({ hosts: ['a:1', 'b:1'], passives: ['c:1'] }), []);
  assert.deepEqual(listWitnesses({ hosts: HOSTS, arbiters: ['d:1'] }), []);
});
