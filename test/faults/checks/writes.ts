import type { StreamedEvent } from '@colonnade/test-support/streams';
import { ABSENT, type RegisterOperation, type RunHistory, recordViolation } from '../history.ts';
import type { GroundTruth, RegisterVersion } from './ground-truth.ts';

/** Checks that every acknowledged write was stored exactly once and unchanged, and that no refused write was stored. */
export function checkWrites(history: RunHistory, truth: GroundTruth): void {
  for (const operation of history.operations) {
    if (operation.kind === 'read') continue;
    const versions = truth.get(operation.key) ?? [];
    if (operation.outcome === 'ok' && !isStored(operation, versions)) {
      recordViolation(history, 'lost write', describeOperation(operation));
    }
    const { value, outcome, kind } = operation;
    if (
      outcome === 'refused' &&
      kind === 'cas' &&
      value !== ABSENT &&
      versions.some(({ id }) => id === value)
    ) {
      recordViolation(history, 'refused write applied', describeOperation(operation));
    }
  }
  for (const [key, versions] of truth) {
    const writtenVersions = versions.filter(
      ({ op, id }) => (op === 'create' || op === 'update') && id !== '?',
    );
    const duplicate = writtenVersions.find(
      ({ id }, i) => writtenVersions.findIndex((other) => other.id === id) !== i,
    );
    if (duplicate !== undefined) recordViolation(history, 'write applied twice', `${key}: ${duplicate.id}`);
  }
}

function isStored({ value, tick, pid }: RegisterOperation, versions: readonly RegisterVersion[]): boolean {
  if (value === ABSENT) return versions.some((version) => version.op === 'delete' && version.pid === pid);
  return versions.some((version) => version.id === value && version.tick === tick);
}

/**
 * Checks the outbox's promise: exactly one event per version, in clock order, and none for a change that never
 * happened.
 */
export function checkEvents(
  history: RunHistory,
  truth: GroundTruth,
  events: readonly StreamedEvent[],
): number {
  const ids = new Set<string>();
  const actualEvents = new Set<string>();
  let lastTick = -1;
  let lastIndex = -1;
  for (const { id, type, tick, data } of events) {
    if (ids.has(id)) recordViolation(history, 'event twice', `${type} ${id}`);
    ids.add(id);
    const index = Number(id.slice(id.lastIndexOf('.') + 1));
    if (tick < lastTick || (tick === lastTick && index <= lastIndex)) {
      recordViolation(history, 'events out of order', `${type} ${id} after tick ${lastTick}`);
    }
    lastTick = tick;
    lastIndex = index;
    if (type.startsWith('pillar.')) actualEvents.add(`${type} ${data.pid} ${tick}`);
  }
  for (const [key, versions] of truth) {
    for (const { op, pid, tick } of versions) {
      if (op === 'set') continue;
      const event = `pillar.${op}d ${pid} ${tick}`;
      if (!actualEvents.has(event)) recordViolation(history, 'lost event', `${event} of ${key}`);
    }
  }
  const expectedEvents = new Set(
    [...truth.values()].flat().map(({ op, pid, tick }) => `pillar.${op}d ${pid} ${tick}`),
  );
  const pids = new Set([...truth.values()].flat().map(({ pid }) => pid));
  for (const { type, tick, data } of events) {
    const event = `${type} ${data.pid} ${tick}`;
    if (pids.has(String(data.pid)) && !expectedEvents.has(event))
      recordViolation(history, 'event of nothing', event);
  }
  return events.length;
}

function describeOperation({
  key,
  kind,
  expect,
  value,
  outcome,
  client,
  tick,
  call,
}: RegisterOperation): string {
  const origin = `client ${client} at ${(call / 1e6).toFixed(3)} s`;
  return `${key}: ${kind} "${expect}" -> "${value}" ${outcome}${tick === undefined ? '' : ` tick ${tick}`}, ${origin}`;
}
