import { type Finding, HEALTH_CHECKS } from '@colonnade/contracts';
import { viewTime } from '../estate/view-fields.ts';
import { isAllowedOrigin } from '../subscriptions/webhook.ts';
import { isPaused, type WebhookState } from '../subscriptions/webhook-state.ts';

/**
 * Reports a webhook that is not receiving events. Only admins may see its URL and errors, so the problem includes
 * neither.
 * @param events the number of events in its inbox
 */
export function judgeWebhook(
  about: string,
  state: WebhookState,
  events: number,
  origins: readonly string[] | undefined,
): Finding[] {
  const found = (what: string, detail: string): Finding[] => [
    {
      check: 'webhook',
      about,
      problem: { urgency: 'now', title: `The webhook of ${about} ${what}`, detail },
    },
  ];
  const get = `"colonnade subscription get ${about}"`;
  if (!isAllowedOrigin(state.url, origins))
    return found('is not allowed', `Add its origin to WEBHOOK_ORIGINS of pillar-api. ${get} shows its URL.`);
  const failedMs = state.error?.atMs ?? 0;
  const { pausedUntilMs = 0, failingSinceMs = failedMs } = state;
  if (isPaused(state) && pausedUntilMs - failingSinceMs >= HEALTH_CHECKS.webhook.limits.failingMs)
    return found(
      `is paused until ${viewTime(pausedUntilMs)}`,
      `Run ${get} to see why, and "subscription set" to resume. If the receiver is gone, use "subscription delete".`,
    );
  if (events === 0 || failedMs - failingSinceMs < HEALTH_CHECKS.webhook.limits.failingMs) return [];
  return found(`has failed since ${viewTime(failingSinceMs)}`, `Run ${get} to see why.`);
}
