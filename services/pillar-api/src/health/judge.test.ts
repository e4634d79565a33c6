import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ConsumerLag, type Exchange, findUnstored, type StreamEnds } from '@colonnade/bus';
import { judgeCopies, judgeFill, judgeReaders } from '@colonnade/bus/judge-streams';
import type { Finding } from '@colonnade/contracts';
import { readInboxReaders } from '../subscriptions/readers.ts';
import { judgeBridge } from './judge-bridge.ts';
import { judgeDisks } from './judge-disks.ts';
import { judgeWebhook } from './judge-webhook.ts';
import { examineSubscribers, type SubscriberParts } from './subscriber-problems.ts';

const GIB = 1024 ** 3;
const titlesOf = (findings: readonly Finding[]) => findings.flatMap(({ problem }) => problem?.title ?? []);

test('losing Redis is urgent only if every merger reports it', () => {
  const silent = { service: 'pillar-merger', host: 'a' };
  const failing = { service: 'pillar-merger', host: 'b', bridge_fault: 'not connected' };
  const urgencyOf = (...given: Parameters<typeof judgeBridge>) => judgeBridge(...given)[0]?.problem?.urgency;
  assert.equal(urgencyOf([], []), undefined);
  assert.equal(urgencyOf([silent], ['pillar-merger']), undefined);
  assert.equal(urgencyOf([failing, { service: 'pillar-api', host: 'a' }], ['pillar-merger']), 'now');
  assert.equal(urgencyOf([failing, silent], []), 'soon');
  assert.equal(urgencyOf([failing], ['pillar-merger', 'pillar-merger']), 'soon');
});

test('a reader is a problem when it is absent, but not while it is working', () => {
  const judge = (lag: Partial<ConsumerLag>, silent: string[] = []) => {
    const idle = { pending: 0, unacknowledged: 0, readers: 0, redelivered: 0, handledSeq: 0 };
    return titlesOf(judgeReaders([{ stream: 'AUDIT', name: 'file', ...idle, ...lag }], silent));
  };
  assert.deepEqual(judge({ pending: 10_000, readers: 1 }), []);
  assert.deepEqual(judge({ pending: 5 }), ['No audit-sink is writing the audit log']);
  assert.deepEqual(judge({ pending: 5 }, ['audit-sink']), []);
  assert.deepEqual(judge({ pending: 5, unacknowledged: 1 }), []);
  assert.deepEqual(judge({}), []);
});

test('does not advise starting a server or a reader on a host that is down', () => {
  const idle = { stream: 'AUDIT', pending: 5, unacknowledged: 0, readers: 0, redelivered: 0, handledSeq: 0 };
  const readers = ['file', 'copy'].map((name) => ({ ...idle, name }));
  const placement = ['a', 'b'].map((host) => ({ service: 'audit-sink', host }));
  const [first, copy] = judgeReaders(readers, [], placement, ['a']);
  assert.equal(first?.problem?.title, 'No audit-sink is writing the first audit log');
  assert.match(String(first?.problem?.detail), /^Its host, a, does not answer/u);
  assert.match(String(copy?.problem?.detail), /^Start the audit-sink with AUDIT_LOG_COPY/u);
  const [lost, stopped] = judgeCopies('NATS server', [{ behind: ['a', 'b'] }], ['a']);
  assert.match(String(lost?.problem?.detail), /MongoDB, Redis and Sentinel.*Bring the host back/u);
  assert.match(String(stopped?.problem?.detail), /start the server/u);
});

test('AUDIT is a problem once it is 10% full, and the report estimates the time left', () => {
  const judge = (name: string, percent: number, hours: number) => {
    const stream = { name, bytes: percent, maxBytes: 100, firstAtMs: Date.now() - hours * 3_600_000 };
    return judgeFill([stream], { reader: '', bytes: 0 })[0]?.problem?.detail ?? '';
  };
  assert.deepEqual([judge('AUDIT', 9, 1), judge('EVENTS', 50, 1)], ['', '']);
  assert.match(judge('AUDIT', 20, 2.1), /full in about 8 hours/u);
  assert.match(judge('AUDIT', 10, 25), /full in about 9 days/u);
});

test('a large disk with free space and a nearly empty small disk are both fine', () => {
  const judge = (freeGib: number, totalGib: number) => {
    const disks = [{ folder: '/state', free_bytes: freeGib * GIB, total_bytes: totalGib * GIB }];
    const rest = { certificates: [], master_tokens: [], unanswered: [] };
    return titlesOf(judgeDisks([{ service: 'audit-sink', host: 'a', disks, ...rest }]));
  };
  assert.deepEqual([judge(50, 1000), judge(0.9, 1)], [[], []]);
  assert.deepEqual(judge(1, 10), ['The disk of audit-sink on a has 1024 MiB free']);
});

test('a stream is reported as not storing only if it has one copy and has stored nothing since it failed to answer', () => {
  const vitals = [{ unanswered: [{ stream: 'AUDIT', sent_at_ms: 100 }] }];
  const find = (copies: number, lastAtMs: number) =>
    findUnstored([{ name: 'AUDIT', copies, lastAtMs }], vitals);
  assert.deepEqual([find(1, 99), find(1, 101), find(3, 99)], [['AUDIT'], [], []]);
});

test('the service event stream is urgent as soon as one service could be rejected', () => {
  const judge = (used: number) =>
    judgeFill([{ name: 'EVENTS_EXTERNAL', bytes: GIB, maxBytes: GIB }], { reader: 'a', bytes: used * GIB })[0]
      ?.problem?.urgency;
  assert.deepEqual([0.6, 0.75, 0.795].map(judge), [undefined, 'soon', 'now']);
});

test('a webhook is a problem if it is not allowed, has long been failing or paused, or refuses an old event', () => {
  const [url, now, minute] = ['https://a.example/events', Date.now(), 60_000];
  const judge = (state: object, oldestAtMs?: number, origins = ['https://a.example']) =>
    judgeWebhook('shop', { url, error: { why: '', atMs: now }, ...state }, oldestAtMs, origins)
      .map(({ problem }) => `${problem?.urgency}: ${problem?.title}`)
      .join();
  assert.match(judge({}, undefined, []), /is not allowed/u);
  assert.match(judge({ pausedUntilMs: now + 60 * minute }, now), /is paused until/u);
  const old = now - 3 * minute;
  assert.match(judge({ failingSinceMs: now - 5 * minute }, now), /^now: .* has failed since/u);
  for (const state of [{ failingSinceMs: old }, { successMs: now }])
    assert.match(judge(state, old), /^soon: .* has not accepted an event from/u);
  const passing = [
    judge({}, now),
    judge({ failingSinceMs: now - 1000 }, now - 1000),
    judge({ pausedUntilMs: now + minute }, now),
    judge({ failingSinceMs: now - 60 * minute }),
    judge({ error: { why: 'before the backlog', atMs: old - 1 } }, old),
  ];
  assert.deepEqual(passing, ['', '', '', '', '']);
});

const subscription = JSON.stringify({
  wants: { events: ['pillar.*'] },
  start: { EVENTS_EXTERNAL: { seq: 5 } },
});
const store = { listServices: async () => ({ rows: [{ id: 'billing', subscription }] }) };

test('while the exchange is missing or unreachable, every event since a subscription began counts as waiting', async () => {
  const subscriptions = { ping: () => Promise.reject(new Error('timeout')) };
  for (const [exchangeUrl, title] of [
    [undefined, 'There are subscriptions, but no exchange'],
    ['nats://exchange', 'The exchange is unreachable'],
  ]) {
    const parts = { store, subscriptions, config: { exchangeUrl } } as unknown as SubscriberParts;
    const { findings, reached } = await examineSubscribers(parts, new Map());
    const places = reached.map(({ reader, handledUntil }) => [reader, handledUntil()]);
    assert.deepEqual([titlesOf(findings), places], [[title], [['the exchange', 5]]]);
  }
});

test('the health report and a rejected publisher both learn why an inbox cannot be read', async () => {
  const inbox = { readFill: () => Promise.reject(new Error('stream is offline')) };
  const exchange = { inboxOf: () => inbox, listCopies: async () => [] } as unknown as Exchange;
  const subscriptions = { ping: async () => {}, deliveryParts: () => ({ exchange }) };
  const parts = { store, subscriptions, config: { exchangeUrl: 'nats://a' } } as unknown as SubscriberParts;
  const { findings } = await examineSubscribers(parts, new Map());
  assert.deepEqual(titlesOf(findings), ['The inbox of billing cannot be read']);
  assert.match(findings[0]?.problem?.detail ?? '', /stream is offline/u);
  const [reader] = await readInboxReaders(parts.store, exchange, { createdMs: 0 } as StreamEnds);
  assert.match(reader?.why ?? '', /stream is offline/u);
});

test('an inbox that stays missing is a problem, but one that is being created is not', async (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  // The inbox still belongs to an earlier subscription.
  const inbox = { readFill: async () => ({ subscription: 'earlier' }) };
  const exchange = { inboxOf: () => inbox, listCopies: async () => [] };
  const subscriptions = { ping: async () => {}, deliveryParts: () => ({ exchange }) };
  const parts = { store, subscriptions, config: { exchangeUrl: 'nats://a' } } as unknown as SubscriberParts;
  const missingSince = new Map();
  const titlesAt = async (ms: number, given = parts) => {
    nowMs = ms;
    return titlesOf((await examineSubscribers(given, missingSince)).findings);
  };
  assert.deepEqual([await titlesAt(0), await titlesAt(20_000)], [[], []]);
  assert.deepEqual(await titlesAt(60_000), ['The inbox of billing is missing']);
  const unsubscribed = {
    ...parts,
    store: { listServices: async () => ({ rows: [] }) },
  } as unknown as SubscriberParts;
  assert.deepEqual([await titlesAt(70_000, unsubscribed), await titlesAt(80_000)], [[], []]);
});

test('a full Redis is not mistaken for one that has stopped', () => {
  const bridge_fault = "Redis: OOM command not allowed when used memory > 'maxmemory'.";
  const [found] = judgeBridge([{ service: 'pillar-merger', host: 'a', bridge_fault }], []);
  assert.match(String(found?.problem?.detail), /out of memory.*raise maxmemory/u);
  assert.doesNotMatch(String(found?.problem?.detail), /Check that Redis is running/u);
});
