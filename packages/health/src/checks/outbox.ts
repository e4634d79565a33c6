import type { HealthFinding } from '@colonnade/contracts';
import type { HealthEvidence } from './evidence.ts';

export function checkOutbox({ outbox: [oldest] = [], config }: HealthEvidence): HealthFinding[] {
  const ageMs = oldest === undefined ? 0 : Date.now() - oldest.timeMs;
  if (ageMs <= config.outboxMaxAgeMs) return [];
  const title = `An event has waited ${Math.round(ageMs / 1000)} s for NATS`;
  const detail = `Hooks, generations and subscribers are waiting too. Check pillar-api's log to see why NATS does not accept the event.`;
  return [{ check: 'outbox', about: 'outbox', problem: { urgency: 'now', title, detail } }];
}
