import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkMultipleHookRunnerLeaders, checkUnresponsiveServices } from './services.ts';

const placeOnHost = (host: string, ...services: string[]) => services.map((service) => ({ service, host }));
const HOST_A = placeOnHost('a', 'audit-sink', 'pillar-api', 'hook-runner');
const HOST_B = placeOnHost('b', 'audit-sink', 'pillar-api');
const HOST_C = placeOnHost('c', 'pillar-merger', 'pillar-merger');
const PLACEMENT = [...HOST_A, ...HOST_B, ...HOST_C];

function runServiceChecks(
  running: Parameters<typeof checkUnresponsiveServices>[1],
  silent: string[] = [],
  pinged: string[] = [],
): string {
  return [
    ...checkUnresponsiveServices(silent, running, PLACEMENT, pinged),
    ...checkMultipleHookRunnerLeaders(running),
  ]
    .map(({ problem }) => `${problem?.urgency}: ${problem?.title}. ${problem?.detail}`)
    .join('\n');
}

const buildRunner = (host: string, role: 'leader' | 'standby') => ({
  service: 'hook-runner',
  host,
  hook_runner: { role, can_lead: true, hooks_digest: '' },
});

test('a lost host is urgent only if something stopped as a result', () => {
  assert.equal(runServiceChecks(PLACEMENT), '');
  assert.match(
    runServiceChecks([...HOST_A, ...HOST_C]),
    /^soon: The host b does not answer\..*The copy of the audit log is not/u,
  );
  assert.match(
    runServiceChecks([...HOST_B, ...HOST_C], ['hook-runner']),
    /^now: The host a does not answer\..*refreshes.*The first audit log and its anchors/u,
  );
});

test('notices when one of two mergers on a host is missing', () => {
  assert.match(
    runServiceChecks(PLACEMENT.slice(0, -1)),
    /^soon: A process is missing on c: pillar-merger\./u,
  );
});

test('a process that answers the ping is not missing, even if its vitals are late', () => {
  const oneMerger = PLACEMENT.slice(0, -1);
  assert.equal(runServiceChecks(oneMerger, [], ['pillar-merger', 'pillar-merger']), '');
  assert.match(runServiceChecks(oneMerger, [], ['pillar-merger']), /missing on c/u);
});

test('processes that report different host names are not considered missing', () => {
  assert.equal(
    runServiceChecks([...HOST_A, ...HOST_C, ...placeOnHost('b.internal', 'audit-sink', 'pillar-api')]),
    '',
  );
  assert.doesNotMatch(runServiceChecks(placeOnHost('laptop', 'pillar-api'), ['pillar-merger']), /host/u);
});

test('a standby is not a second leader, and is mentioned while there is no leader', () => {
  assert.equal(runServiceChecks([...PLACEMENT, buildRunner('b', 'standby')]), '');
  assert.match(
    runServiceChecks([...PLACEMENT, buildRunner('b', 'leader')]),
    /^now: 2 hook-runners lead at once, on a and b/u,
  );
  assert.match(
    runServiceChecks([...HOST_B, ...HOST_C, buildRunner('b', 'standby')], ['hook-runner']),
    /The standby on b should take over within about 30 seconds\. If it doesn't, check its log\.$/u,
  );
});

test('the advice for a silent service covers a frozen process', () => {
  for (const { problem } of checkUnresponsiveServices(['pillar-merger', 'crypto-kms'], [], [], []))
    assert.match(String(problem?.detail), /If it has stopped, start it\..*frozen/u);
});
