import assert from 'node:assert/strict';
import { test } from 'node:test';
import { judgeLeaders, judgeServices } from './judge-services.ts';

const on = (host: string, ...services: string[]) => services.map((service) => ({ service, host }));
const A = on('a', 'audit-sink', 'pillar-api', 'hook-runner');
const B = on('b', 'audit-sink', 'pillar-api');
const C = on('c', 'pillar-merger', 'pillar-merger');
const PLACEMENT = [...A, ...B, ...C];

function judge(
  running: Parameters<typeof judgeServices>[1],
  silent: string[] = [],
  pinged: string[] = [],
): string {
  return [...judgeServices(silent, running, PLACEMENT, pinged), ...judgeLeaders(running)]
    .map(({ problem }) => `${problem?.urgency}: ${problem?.title}. ${problem?.detail}`)
    .join('\n');
}

const runnerOn = (host: string, role: 'leader' | 'standby') => ({
  service: 'hook-runner',
  host,
  hook_runner: { role, can_lead: true, hooks_digest: '' },
});

test('a lost host is urgent only if something stopped as a result', () => {
  assert.equal(judge(PLACEMENT), '');
  assert.match(judge([...A, ...C]), /^soon: The host b does not answer\..*The copy of the audit log is not/u);
  assert.match(
    judge([...B, ...C], ['hook-runner']),
    /^now: The host a does not answer\..*refreshes.*The first audit log and its anchors/u,
  );
});

test('notices when one of two mergers on a host is missing', () => {
  assert.match(judge(PLACEMENT.slice(0, -1)), /^soon: A process is missing on c: pillar-merger\./u);
});

test('a process that answers the ping is not missing, even if its vitals are late', () => {
  const oneMerger = PLACEMENT.slice(0, -1);
  assert.equal(judge(oneMerger, [], ['pillar-merger', 'pillar-merger']), '');
  assert.match(judge(oneMerger, [], ['pillar-merger']), /missing on c/u);
});

test('processes that report different host names are not considered missing', () => {
  assert.equal(judge([...A, ...C, ...on('b.internal', 'audit-sink', 'pillar-api')]), '');
  assert.doesNotMatch(judge(on('laptop', 'pillar-api'), ['pillar-merger']), /host/u);
});

test('a standby is not a second leader, and is mentioned while there is no leader', () => {
  assert.equal(judge([...PLACEMENT, runnerOn('b', 'standby')]), '');
  assert.match(
    judge([...PLACEMENT, runnerOn('b', 'leader')]),
    /^now: 2 hook-runners lead at once, on a and b/u,
  );
  assert.match(
    judge([...B, ...C, runnerOn('b', 'standby')], ['hook-runner']),
    /The standby on b should take over within about 30 seconds\. If it doesn't, check its log\.$/u,
  );
});

test('the advice for a silent service covers a frozen process', () => {
  for (const { problem } of judgeServices(['pillar-merger', 'crypto-kms'], [], [], []))
    assert.match(String(problem?.detail), /If it has stopped, start it\..*frozen/u);
});
