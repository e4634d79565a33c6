import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type ConnectedExchange,
  type ConsumerLag,
  findStalledStreams,
  type StreamBounds,
} from '@colonnade/bus';
import { checkAbsentReaders, checkStreamUsage, checkUnreachableReplicas } from '@colonnade/bus/check-streams';
import type { HealthFinding } from '@colonnade/contracts';
import { readInboxReaders } from '../subscriptions/readers.ts';
import { checkBridge } from './check-bridge.ts';
import { checkDisks } from './check-disks.ts';
import { checkWebhookDelivery } from './check-webhook.ts';
import { examineSubscribers, type SubscriberCheckDeps } from './subscriber-problems.ts';

const GIB = 1024 ** 3;
const listTitles = (findings: readonly HealthFinding[]) =>
  findings.flatMap(({ problem }) => problem?.title ?? []);

test('losing Redis is urgent only if every merger reports it', () => {
  const silent = { service: 'pillar-merger', host: 'a' };
  const failing = { service: 'pillar-merger', host: 'b', bridge_fault: 'not connected' };
  const getUrgency = (...args: Parameters<typeof checkBridge>) => checkBridge(...args)[0]?.problem?.urgency;
  assert.equal(getUrgency([], []), undefined);
  assert.equal(getUrgency([silent], ['pillar-merger']), undefined);
  assert.equal(getUrgency([failing, { service: 'pillar-api', host: 'a' }], ['pillar-merger']), 'now');
  assert.equal(getUrgency([failing, silent], []), 'soon');
  assert.equal(getUrgency([failing], ['pillar-merger', 'pillar-merger']), 'soon');
});

test('a reader is a problem when it is absent, but not while it is working', () => {
  const check = (lag: Partial<ConsumerLag>, silent: string[] = []) => {
    const idle = { pending: 0, unacknowledged: 0, readers: 0, redelivered: 0, handledSeq: 0 };
    return listTitles(checkAbsentReaders([{ stream: 'AUDIT', name: 'file', ...idle, ...lag }], silent));
  };
  assert.deepEqual(check({ pending: 10_000, readers: 1 }), []);
  assert.deepEqual(check({ pending: 5 }), ['No audit-sink is writing the audit log']);
  assert.deepEqual(check({ pending: 5 }, ['audit-sink']), []);
  assert.deepEqual(check({ pending: 5, unacknowledged: 1 }), []);
  assert.deepEqual(check({}), []);
});

test('does not advise starting a server or a reader on a host that is down', () => {
  const idle = { stream: 'AUDIT', pending: 5, unacknowledged: 0, readers: 0, redelivered: 0, handledSeq: 0 };
  const readers = ['file', 'copy'].map((name) => ({ ...idle, name }));
  const placement = ['a', 'b'].map((host) => ({ service: 'audit-sink', host }));
  const [first, copy] = checkAbsentReaders(readers, [], placement, ['a']);
  assert.equal(first?.problem?.title, 'No audit-sink is writing the first audit log');
  assert.match(String(first?.problem?.detail), /^Its host, a, does not answer/u);
  assert.match(String(copy?.problem?.detail), /^Start the audit-sink with AUDIT_LOG_COPY/u);
  const [lost, stopped] = checkUnreachableReplicas('NATS server', [{ behind: ['a', 'b'] }], ['a']);
  assert.match(String(lost?.problem?.detail), /MongoDB, Redis and Sentinel.*Bring the host back/u);
  assert.match(String(stopped?.problem?.detail), /start the server/u);
});

test('AUDIT is a problem once it is 10% full, and the report estimates the time left', () => {
  const check = (name: string, percent: number, hours: number) => {
    const stream = { name, bytes: percent, maxBytes: 100, firstAtMs: Date.now() - hours * 3_600_000 };
    return checkStreamUsage([stream], { reader: '', bytes: 0 })[0]?.problem?.detail ?? '';
  };
  assert.deepEqual([check('AUDIT', 9, 1), check('EVENTS', 50, 1)], ['', '']);
  assert.match(check('AUDIT', 20, 2.1), /full in about 8 hours/u);
  assert.match(check('AUDIT', 10, 25), /full in about 9 days/u);
});

test('a large disk with free space and a nearly empty small disk are both fine', () => {
  const check = (freeGib: number, totalGib: number) => {
    const disks = [{ folder: '/state', free_bytes: freeGib * GIB, total_bytes: totalGib * GIB }];
    const rest = { certificates: [], master_tokens: [], unanswered: [] };
    return listTitles(checkDisks([{ service: 'audit-sink', host: 'a', disks, ...rest }]));
  };
  assert.deepEqual([check(50, 1000), check(0.9, 1)], [[], []]);
  assert.deepEqual(check(1, 10), ['The disk of audit-sink on a has 1024 MiB free']);
});

test('a stream is reported as not storing only if it has one copy and has stored nothing since it failed to answer', () => {
  const vitals = [{ unanswered: [{ stream: 'AUDIT', sent_at_ms: 100 }] }];
  const find = (copies: number, lastAtMs: number) =>
    findStalledStreams([{ name: 'AUDIT', copies, lastAtMs }], vitals);
  assert.deepEqual([find(1, 99), find(1, 101), find(3, 99)], [['AUDIT'], [], []]);
});

test('the service event stream is urgent as soon as one service could be rejected', () => {
  const check = (used: number) =>
    checkStreamUsage([{ name: 'EVENTS_EXTERNAL', bytes: GIB, maxBytes: GIB }], {
      reader: 'a',
      bytes: used * GIB,
    })[0]?.problem?.urgency;
  assert.deepEqual([0.6, 0.75, 0.795].map(check), [undefined, 'soon', 'now']);
});

test('a webhook is a problem if it is not allowed, has long been failing or paused, or refuses an old event', () => {
  const url = 'https://a.example/events';
  const now = Date.now();
  const minute = 60_000;
  const check = (state: object, oldestAtMs?: number, origins = ['https://a.example']) =>
    checkWebhookDelivery('shop', { url, error: { why: '', atMs: now }, ...state }, oldestAtMs, origins)
      .map(({ problem }) => `${problem?.urgency}: ${problem?.title}`)
      .join();
  assert.match(check({}, undefined, []), /is not allowed/u);
  assert.match(check({ pausedUntilMs: now + 60 * minute }, now), /is paused until/u);
  const old = now - 3 * minute;
  assert.match(check({ failingSinceMs: now - 5 * minute }, now), /^now: .* has failed since/u);
  for (const state of [{ failingSinceMs: old }, { successMs: now }])
    assert.match(check(state, old), /^soon: .* has not accepted an event from/u);
  const passing = [
    check({}, now),
    check({ failingSinceMs: now - 1000 }, now - 1000),
    check({ pausedUntilMs: now + minute }, now),
    check({ failingSinceMs: now - 60 * minute }),
    check({ error: { why: 'before the backlog', atMs: old - 1 } }, old),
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
    const deps = { store, subscriptions, config: { exchangeUrl } } as unknown as SubscriberCheckDeps;
    const { findings, positions } = await examineSubscribers(deps, new Map());
    const actualPositions = positions.map(({ reader, handledUntil }) => [reader, handledUntil()]);
    assert.deepEqual([listTitles(findings), actualPositions], [[title], [['the exchange', 5]]]);
  }
});

test('the health report and a rejected publisher both learn why an inbox cannot be read', async () => {
  const inbox = { readUsage: () => Promise.reject(new Error('stream is offline')) };
  const exchange = {
    getInbox: () => inbox,
    listReplicaStatus: async () => [],
  } as unknown as ConnectedExchange;
  const subscriptions = { ping: async () => {}, getDeliveryDeps: () => ({ exchange }) };
  const deps = {
    store,
    subscriptions,
    config: { exchangeUrl: 'nats://a' },
  } as unknown as SubscriberCheckDeps;
  const { findings } = await examineSubscribers(deps, new Map());
  assert.deepEqual(listTitles(findings), ['The inbox of billing cannot be read']);
  assert.match(findings[0]?.problem?.detail ?? '', /stream is offline/u);
  const [reader] = await readInboxReaders(deps.store, exchange, { createdMs: 0 } as StreamBounds);
  assert.match(reader?.why ?? '', /stream is offline/u);
});

test('an inbox that stays missing is a problem, but one that is being created is not', async (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  // The inbox still belongs to an earlier subscription.
  const inbox = { readUsage: async () => ({ subscription: 'earlier' }) };
  const exchange = { getInbox: () => inbox, listReplicaStatus: async () => [] };
  const subscriptions = { ping: async () => {}, getDeliveryDeps: () => ({ exchange }) };
  const deps = {
    store,
    subscriptions,
    config: { exchangeUrl: 'nats://a' },
  } as unknown as SubscriberCheckDeps;
  const missingSince = new Map();
  const readTitlesAt = async (ms: number, currentDeps = deps) => {
    nowMs = ms;
    return listTitles((await examineSubscribers(currentDeps, missingSince)).findings);
  };
  assert.deepEqual([await readTitlesAt(0), await readTitlesAt(20_000)], [[], []]);
  assert.deepEqual(await readTitlesAt(60_000), ['The inbox of billing is missing']);
  const unsubscribed = {
    ...deps,
    store: { listServices: async () => ({ rows: [] }) },
  } as unknown as SubscriberCheckDeps;
  assert.deepEqual([await readTitlesAt(70_000, unsubscribed), await readTitlesAt(80_000)], [[], []]);
});

test('a full Redis is not mistaken for one that has stopped', () => {
  const bridge_fault = "Redis: OOM command not allowed when used memory > 'maxmemory'.";
  const [finding] = checkBridge([{ service: 'pillar-merger', host: 'a', bridge_fault }], []);
  assert.match(String(finding?.problem?.detail), /out of memory.*raise maxmemory/u);
  assert.doesNotMatch(String(finding?.problem?.detail), /Check that Redis is running/u);
});
