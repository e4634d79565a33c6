import type { HealthCheck, ProblemDefinition } from '../check.ts';
import type { HealthEvidence } from '../evidence.ts';
import type { HealthFinding } from '../findings.ts';

const OUTBOX_PROBLEM = {
  name: 'outbox',
  kind: 'stream',
  needs: ['store'],
  when: 'an event has been waiting for NATS longer than `OUTBOX_MAX_AGE_MS`',
  alert: 'EventsWait',
  summary: 'NATS is not accepting events. Changes still work, but hooks and generations are delayed.',
  remedy:
    "Read pillar-api's log to see why [NATS refuses the event](../operate/troubleshooting.md#nats). Waiting events are kept in the store, and go out once NATS accepts them.",
  rule: {
    expr: 'max(colonnade_api_outbox_oldest_age_seconds) > 60',
    severity: 'warning',
  },
} as const satisfies ProblemDefinition;

export const outboxCheck: HealthCheck = {
  name: 'outbox',
  part: 'pillar-api',
  defines: [OUTBOX_PROBLEM],
  run: checkOutbox,
};

function checkOutbox({ outbox: [oldest] = [], config }: HealthEvidence): HealthFinding[] {
  const ageMs = oldest === undefined ? 0 : Date.now() - oldest.timeMs;
  if (ageMs <= config.outboxMaxAgeMs) return [];
  const title = `An event has waited ${Math.round(ageMs / 1000)} s for NATS`;
  const detail = `Hooks, generations and subscribers are waiting too. Check pillar-api's log to see why NATS does not accept the event.`;
  return [{ check: OUTBOX_PROBLEM.name, about: 'outbox', problem: { urgency: 'now', title, detail } }];
}
