import { HEALTH_CHECKS, type HealthFinding } from '@colonnade/contracts';
import { toIsoTime } from '../estate/view-fields.ts';
import { isAllowedOrigin } from '../subscriptions/webhook.ts';
import { isWebhookPaused, type WebhookState } from '../subscriptions/webhook-state.ts';

/**
 * Reports a webhook that is not receiving events. Only admins may see its URL and errors, so the problem includes
 * neither.
 * @param oldestAtMs when the oldest event entered its inbox, or undefined if the inbox is empty
 */
export function checkWebhookDelivery(
  about: string,
  state: WebhookState,
  oldestAtMs: number | undefined,
  origins: readonly string[] | undefined,
): HealthFinding[] {
  const toFindings = (symptom: string, detail: string, urgency: 'now' | 'soon' = 'now'): HealthFinding[] => [
    {
      check: 'webhook',
      about,
      problem: { urgency, title: `The webhook of ${about} ${symptom}`, detail },
    },
  ];
  const getCommand = `"colonnade subscription get ${about}"`;
  if (!isAllowedOrigin(state.url, origins))
    return toFindings(
      'is not allowed',
      `Add its origin to WEBHOOK_ORIGINS of pillar-api. ${getCommand} shows its URL.`,
    );
  const failedMs = state.error?.atMs ?? 0;
  const { pausedUntilMs = 0, failingSinceMs = failedMs } = state;
  const { failingMs, waitMs } = HEALTH_CHECKS.webhook.limits;
  if (isWebhookPaused(state) && pausedUntilMs - failingSinceMs >= failingMs)
    return toFindings(
      `is paused until ${toIsoTime(pausedUntilMs)}`,
      `Run ${getCommand} to see why, and "subscription set" to resume. If the receiver is gone, use "subscription delete".`,
    );
  if (oldestAtMs === undefined) return [];
  const advice = `Run ${getCommand} to see why. Once the receiver works, waiting events are sent within minutes.`;
  if (failedMs - failingSinceMs >= failingMs)
    return toFindings(`has failed since ${toIsoTime(failingSinceMs)}`, advice);
  if (failedMs < oldestAtMs || Date.now() - oldestAtMs < waitMs) return [];
  return toFindings(`has not accepted an event from ${toIsoTime(oldestAtMs)}`, advice, 'soon');
}
