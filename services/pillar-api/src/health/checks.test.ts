import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConnectedExchange, StreamBounds } from '@colonnade/bus';
import { checkWebhookDelivery, type HealthFinding } from '@colonnade/health';
import { readInboxReaders } from '../subscriptions/readers.ts';
import { examineSubscribers, type SubscriberCheckDeps, toWebhookStatus } from './subscriber-problems.ts';

const listTitles = (findings: readonly HealthFinding[]) =>
  findings.flatMap(({ problem }) => problem?.title ?? []);

test('a webhook is a problem if it is not allowed, has long been failing or paused, or refuses an old event', () => {
  const url = 'https://a.example/events';
  const now = Date.now();
  const minute = 60_000;
  const check = (state: object, oldestAtMs?: number, origins = ['https://a.example']) =>
    checkWebhookDelivery(
      'shop',
      toWebhookStatus({ url, error: { why: '', atMs: now }, ...state }, origins),
      oldestAtMs,
    )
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
