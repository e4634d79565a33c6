import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FlowState } from '@colonnade/contracts';
import type { HealthFinding } from '../findings.ts';
import { checkFlowStates, checkFlows, computeBacklogAges } from './flows.ts';

const MINUTE_MS = 60_000;
const formatFindings = (findings: readonly HealthFinding[]) =>
  findings.map(({ check, about, problem }) => `${check} (${about}) ${problem?.urgency}: ${problem?.title}`);
const buildVitals = (service: string, host: string, ...flows: FlowState[]) => ({ service, host, flows });
const failures = { count: 3, span_ms: 20_000, error: 'it is down' };

test('ordinary life is not a problem, and neither is a service that sends no flows', () => {
  const merges = { name: 'merges', about: 'salt' };
  const states = [
    { ...merges, failures: { ...failures, count: 1, span_ms: 0 } },
    { ...merges, failures: { ...failures, count: 2 } },
    { ...merges, failures: { ...failures, count: 5000, span_ms: 10_000 } },
    { name: 'inbox', about: 'daily', waiting_ms: 25 * 60 * MINUTE_MS },
    { name: 'generations', about: '', waiting_ms: 20 * MINUTE_MS },
    { name: 'audit', about: '', waiting_ms: 5 * MINUTE_MS },
  ];
  assert.deepEqual(checkFlowStates(states), []);
  assert.deepEqual(checkFlows([{ service: 'pillar-merger', host: 'a' }]), []);
});

test('a failing flow names its last error and only the hosts on which it fails', () => {
  const merges = { name: 'merges', about: 'salt' };
  const findings = checkFlows([
    buildVitals('pillar-merger', 'b', { ...merges, failures }),
    buildVitals('pillar-merger', 'a', { ...merges, failures }),
    buildVitals('pillar-merger', 'c', { ...merges, failures: { ...failures, count: 1 } }),
  ]);
  assert.deepEqual(formatFindings(findings), [
    'failing (merges salt) now: Merges for the master salt keep failing',
  ]);
  assert.match(
    String(findings[0]?.problem?.detail),
    /^Last error: it is down\. Reported by pillar-merger on a, b\./u,
  );
});

test("a service's failing jobs are one problem", () => {
  const jobs = ['relayOutbox', 'makeRoom'].map((about) => ({ name: 'job', about, failures }));
  const findings = checkFlows([buildVitals('pillar-api', 'a', ...jobs)]);
  assert.deepEqual(formatFindings(findings), ['failing (job pillar-api) soon: Background jobs keep failing']);
  assert.match(String(findings[0]?.problem?.detail), /on a for makeRoom, relayOutbox\./u);
});

test('drops add up across processes, and are urgent only for audit records', () => {
  const buildDroppingFlow = (name: string, about: string, count: number) => ({
    name,
    about,
    drops: { count, cause: 'why' },
  });
  const findings = checkFlows([
    buildVitals(
      'pillar-api',
      'a',
      buildDroppingFlow('publish', 'shop', 70),
      buildDroppingFlow('audit', '', 1),
    ),
    buildVitals(
      'pillar-api',
      'b',
      buildDroppingFlow('publish', 'shop', 8),
      buildDroppingFlow('from_the_future', '', 2),
    ),
  ]);
  assert.deepEqual(formatFindings(findings), [
    'dropping (publish shop) soon: Plain NATS publishes from shop: 78 events dropped',
    'dropping (audit pillar-api) now: Audit records on their way to NATS: 1 audit record dropped',
    'dropping (from_the_future pillar-api) soon: Items of the flow from_the_future: 2 items dropped',
  ]);
});

test('a queue is judged by its oldest item', () => {
  const states = [
    { name: 'inbox', about: 'gone', waiting_ms: 73 * 60 * MINUTE_MS },
    { name: 'audit_queue', about: '', service: 'tls-rotator', waiting_ms: 6 * MINUTE_MS },
  ];
  assert.deepEqual(formatFindings(checkFlowStates(states)), [
    'waiting (inbox gone) soon: Events for the subscriber gone have waited for 73 hours',
    'waiting (audit_queue tls-rotator) now: Queued audit records have waited for 6 minutes',
  ]);
});

test('an old audit record is blamed on the reader that lacks it, with the last error of its backend', () => {
  const seenAtMs = 100 * MINUTE_MS;
  const bounds = { firstSeq: 11, firstAtMs: seenAtMs - 7 * MINUTE_MS, lastSeq: 20, lastAtMs: seenAtMs - 5 };
  const reader = { stream: 'AUDIT', pending: 0, unacknowledged: 1, readers: 0, redelivered: 0 };
  const backlogs = computeBacklogAges(
    [{ name: 'AUDIT', messages: 10, ...bounds, seenAtMs }],
    [
      { ...reader, name: 'file', handledSeq: 19 },
      { ...reader, name: 'webhook', handledSeq: 10 },
    ],
  );
  const backend = { name: 'audit_backend', about: 'webhook', failures: { ...failures, count: 1 } };
  const findings = checkFlows([buildVitals('audit-sink', 'a', backend)], backlogs);
  assert.deepEqual(formatFindings(findings), [
    'reader (AUDIT/webhook) soon: Messages for AUDIT/webhook have waited for 7 minutes',
  ]);
  assert.match(String(findings[0]?.problem?.detail), /^Last error: it is down\./u);
});

test('a revoked token gets its own advice, but only where it belongs to a master', () => {
  const revoked = { ...failures, error: 'the token was revoked', cause: 'unauthorized' };
  const getAdvice = (name: string) =>
    String(checkFlowStates([{ name, about: 'salt', failures: revoked }])[0]?.problem?.detail);
  assert.match(getAdvice('merges'), /colonnade master token create/u);
  assert.doesNotMatch(getAdvice('inbox'), /colonnade master token create/u);
});
