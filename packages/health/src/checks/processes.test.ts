import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Vitals } from '@colonnade/contracts';
import { addMissingEvidenceFindings, buildUnresponsiveFinding, type HealthFinding } from '../findings.ts';
import { listHealthProblems } from '../problems.ts';
import { checkFailingDatabaseMembers, listDatabaseMembers } from './members.ts';
import {
  checkHostClockSkew,
  checkMinimumInstances,
  checkMissingVitals,
  checkReadiness,
} from './processes.ts';

const formatProblems = (findings: readonly HealthFinding[]) =>
  listHealthProblems(findings).map((problem) => `${problem.urgency}: ${problem.title}`);
const buildProcesses = (service: string, pinged: number, reported: number) => ({
  services: Array.from({ length: pinged }, () => ({ name: service })),
  vitals: Array.from({ length: reported }, () => ({ service }) as Vitals),
});

test('the majority decides which clock is wrong, and a slow survey is not a difference', () => {
  const checkOffsets = (offsets: Record<string, number>, windowMs = 1000) =>
    formatProblems(
      checkHostClockSkew(
        Object.entries(offsets).map(([host, ms]) => ({ host, clock_ms: 1e12 + ms })),
        windowMs,
      ),
    );
  assert.deepEqual(checkOffsets({ a: 0, b: 500, c: 2900 }), []);
  assert.deepEqual(checkOffsets({ a: 0, b: 0, c: 9000 }, 8000), []);
  assert.deepEqual(checkOffsets({ a: 0, b: 0, c: 9000 }), [
    'soon: The clock of c is 9 s ahead of the other hosts',
  ]);
  assert.deepEqual(checkOffsets({ a: -60_000, b: 0, c: 0 }), [
    'now: The clock of a is 60 s behind the other hosts',
  ]);
});

test('of two hosts, only the one whose clock is far from ours is wrong, even in an older survey', () => {
  const clocks = [
    { host: 'a', clock_ms: Date.now() - 10_000 },
    { host: 'b', clock_ms: Date.now() + 3_600_000 },
  ];
  assert.deepEqual(
    checkHostClockSkew(clocks, 1000).map(({ about }) => about),
    ['b'],
  );
});

test('a standby counts toward a minimum, and a service that is gone is left to its own check', () => {
  const checkCounts = (pinged: number, reported: number) =>
    formatProblems(
      checkMinimumInstances(buildProcesses('hook-runner', pinged, reported), { 'hook-runner': 2 }),
    );
  assert.deepEqual([checkCounts(1, 2), checkCounts(3, 3), checkCounts(0, 0)], [[], [], []]);
  assert.deepEqual(checkCounts(1, 1), ['soon: hook-runner has 1 of its 2 processes']);
});

test('a process that sends no vitals makes the checks that need them unknown', () => {
  assert.deepEqual(checkMissingVitals(buildProcesses('crypto-kms', 2, 2)), []);
  const [problem] = listHealthProblems(checkMissingVitals(buildProcesses('crypto-kms', 2, 1)));
  assert.equal(problem?.title, 'Unknown: health cannot read the report of crypto-kms');
  assert.ok(problem.unknown?.includes('root_key') && !problem.unknown.includes('references'));
});

test("a standby's report does not stand in for the leader's", () => {
  const standby = { service: 'hook-runner', hook_runner: { role: 'standby' } } as Vitals;
  assert.deepEqual(
    formatProblems(checkMissingVitals({ services: [{ name: 'hook-runner' }], vitals: [standby] })),
    ['soon: Unknown: health cannot read the report of hook-runner'],
  );
});

test('missing evidence gets its own problem only if no other problem explains it', () => {
  const outage = buildUnresponsiveFinding('The store', 'The store is unreachable', '', ['store']);
  assert.deepEqual(formatProblems(addMissingEvidenceFindings([outage], ['store', 'hook-runner'])), [
    'now: The store is unreachable',
    'soon: Unknown: health cannot read hook-runner',
  ]);
});

test('a process that stays unready is a problem, which is urgent if no other is ready', () => {
  const buildUnreadyVitals = (host: string, check: string, for_ms: number) => ({
    service: 'pillar-merger',
    host,
    unready: [{ check, reason: 'no primary', for_ms }],
  });
  assert.deepEqual(
    formatProblems(
      checkReadiness([buildUnreadyVitals('a', 'store', 5000), buildUnreadyVitals('b', 'bridge', 60_000)]),
    ),
    [],
  );
  const title = 'pillar-merger on a is running but not ready';
  assert.deepEqual(
    formatProblems(
      checkReadiness([buildUnreadyVitals('a', 'store', 60_000), buildUnreadyVitals('b', 'store', 0)]),
    ),
    [`soon: ${title}`],
  );
  assert.deepEqual(formatProblems(checkReadiness([buildUnreadyVitals('a', 'store', 60_000)])), [
    `now: ${title}`,
  ]);
});

test('a member that only one host cannot reach points to the network, and a lost majority is urgent', () => {
  const buildView = (host: string, ...down: string[]) => ({
    host,
    members: ['a', 'b', 'c'].map((address) => ({
      kind: 'MongoDB',
      address,
      fault: down.includes(address) ? 'does not answer' : null,
    })),
  });
  const [partitionProblem, ...others] = listHealthProblems(
    checkFailingDatabaseMembers([buildView('a', 'b'), buildView('c')]),
  );
  assert.deepEqual([partitionProblem?.urgency, others], ['soon', []]);
  assert.match(partitionProblem?.detail ?? '', /works from c but not from a/u);
  const brokenPath = [buildView('a', 'c'), buildView('b'), buildView('c', 'a')];
  assert.deepEqual(formatProblems(checkFailingDatabaseMembers(brokenPath)), [
    'soon: The MongoDB member a does not answer',
    'soon: The MongoDB member c does not answer',
  ]);
  assert.deepEqual(listDatabaseMembers(brokenPath), buildView('b').members);
  assert.deepEqual(formatProblems(checkFailingDatabaseMembers([buildView('a', 'b', 'c')])), [
    'now: The MongoDB member b does not answer',
    'now: The MongoDB member c does not answer',
  ]);
});

test('Redis needs no majority, so dead or stale replicas are urgent only if no server works', () => {
  const getUrgency = (...failures: (string | null)[]) => {
    const members = failures.map((fault, index) => ({ kind: 'Redis', address: `r${index}`, fault }));
    return checkFailingDatabaseMembers([{ host: 'a', members }])[0]?.problem?.urgency;
  };
  const dead = 'does not answer';
  assert.deepEqual([getUrgency(null, dead), getUrgency(null, null, dead, dead, dead)], ['soon', 'soon']);
  assert.equal(getUrgency(dead, 'is not in sync with the primary'), 'now');
});
