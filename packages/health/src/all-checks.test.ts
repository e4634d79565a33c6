import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ConsumerLag, findStalledStreams } from '@colonnade/bus';
import { ALL_CHECKS } from './all-checks.ts';
import { checkBridge } from './checks/bridge.ts';
import { checkDisks } from './checks/disks.ts';
import { checkAbsentReaders, checkStreamUsage, checkUnreachableReplicas } from './checks/streams.ts';
import type { HealthFinding } from './findings.ts';
import { listProblemDefinitions } from './problems.ts';

const GIB = 1024 ** 3;
const listTitles = (findings: readonly HealthFinding[]) =>
  findings.flatMap(({ problem }) => problem?.title ?? []);

test('each check is described, and no problem is defined twice', () => {
  const names = listProblemDefinitions().map(({ name }) => name);
  assert.deepEqual(names, [...new Set(names)]);
  assert.deepEqual(
    ALL_CHECKS.filter(({ name, warnsWhen }) => !warnsWhen && !names.includes(name)),
    [],
  );
});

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
  assert.match(String(stopped?.problem?.detail), /If the host is up.*restart it/u);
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

test('a full Redis is not mistaken for one that has stopped', () => {
  const bridge_fault = "Redis: OOM command not allowed when used memory > 'maxmemory'.";
  const [finding] = checkBridge([{ service: 'pillar-merger', host: 'a', bridge_fault }], []);
  assert.match(String(finding?.problem?.detail), /out of memory.*raise maxmemory/u);
  assert.doesNotMatch(String(finding?.problem?.detail), /Check that Redis is running/u);
});
