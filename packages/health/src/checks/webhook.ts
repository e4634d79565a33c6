import { toIsoTime } from '@colonnade/contracts';
import type { ProblemDefinition } from '../check.ts';
import type { HealthFinding } from '../findings.ts';

export const WEBHOOK_PROBLEM = {
  name: 'webhook',
  kind: 'stream',
  needs: ['store', 'exchange'],
  limits: { failingMs: 300_000, waitMs: 120_000 },
  when: "a subscriber's webhook isn't in `WEBHOOK_ORIGINS`, has been failing for {failingMs}, or is paused for {failingMs} or more. It is also reported, but not as urgent, if it fails while an event has been waiting for {waitMs}",
  alert: 'WebhookFails',
  summary: 'The webhook of @ is not receiving events.',
  remedy:
    "Run `colonnade subscription get SERVICE` to see why. Fix the receiver, or add its origin to pillar-api's `WEBHOOK_ORIGINS`. Waiting events are then sent within minutes. A pause ends within an hour, or when you repeat your `colonnade subscription set` command.",
} as const satisfies ProblemDefinition;

export type WebhookStatus = {
  isAllowed: boolean;
  isPaused: boolean;
  pausedUntilMs?: number | undefined;
  failingSinceMs?: number | undefined;
  error?: { atMs: number } | undefined;
};

/**
 * Reports a webhook that is not receiving events. Only admins may see its URL and errors, so the problem includes
 * neither.
 * @param oldestAtMs when the oldest event entered its inbox, or undefined if the inbox is empty
 */
export function checkWebhookDelivery(
  about: string,
  state: WebhookStatus,
  oldestAtMs: number | undefined,
): HealthFinding[] {
  const toFindings = (symptom: string, detail: string, urgency: 'now' | 'soon' = 'now'): HealthFinding[] => [
    {
      check: WEBHOOK_PROBLEM.name,
      about,
      problem: { urgency, title: `The webhook of ${about} ${symptom}`, detail },
    },
  ];
  const getCommand = `"colonnade subscription get ${about}"`;
  if (!state.isAllowed)
    return toFindings(
      'is not allowed',
      `Add its origin to WEBHOOK_ORIGINS of pillar-api. ${getCommand} shows its URL.`,
    );
  const failedMs = state.error?.atMs ?? 0;
  const { pausedUntilMs = 0, failingSinceMs = failedMs } = state;
  const { failingMs, waitMs } = WEBHOOK_PROBLEM.limits;
  if (state.isPaused && pausedUntilMs - failingSinceMs >= failingMs)
    return toFindings(
      `is paused until ${toIsoTime(pausedUntilMs)}`,
      `Run ${getCommand} to see why. To resume, repeat the whole command that set the subscription, because it replaces the patterns, the scope and the webhook. If the receiver is gone, run "colonnade subscription delete ${about}".`,
    );
  if (oldestAtMs === undefined) return [];
  const advice = `Run ${getCommand} to see why. Once the receiver works, waiting events are sent within minutes.`;
  if (failedMs - failingSinceMs >= failingMs)
    return toFindings(`has failed since ${toIsoTime(failingSinceMs)}`, advice);
  if (failedMs < oldestAtMs || Date.now() - oldestAtMs < waitMs) return [];
  return toFindings(`has not accepted an event from ${toIsoTime(oldestAtMs)}`, advice, 'soon');
}
