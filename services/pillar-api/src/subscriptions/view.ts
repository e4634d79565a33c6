import type { Bus, Inbox } from '@colonnade/bus';
import { toIsoTime } from '@colonnade/contracts';
import { countFreeSlots } from './inbox-capacity.ts';
import { type InboxProgress, readInboxProgress } from './position.ts';
import { SOURCE_STREAMS, type Subscriber } from './subscriber.ts';
import { listPreviousSecrets } from './webhook-secret.ts';
import { isWebhookPaused, readWebhookState, type WebhookState } from './webhook-state.ts';

/**
 * Formats a subscription with the state of its inbox and webhook.
 * @throws any error from the exchange
 */
export async function buildSubscriptionView(
  bus: Pick<Bus, 'readStreamBounds'>,
  subscriber: Subscriber,
  inbox: Inbox,
  inboxEvents: number,
) {
  const { wants } = subscriber;
  const usage = await inbox.readUsage();
  const { unacknowledged } = usage;
  return {
    ...wants,
    team: subscriber.team,
    waiting: Math.max(0, usage.events - unacknowledged),
    unacknowledged,
    dead_letters: usage.dead,
    is_full: countFreeSlots(usage, inboxEvents) === 0,
    ...(await buildBacklogView(bus, await readInboxProgress(inbox, subscriber, usage.incarnation))),
    ...(wants.webhook !== undefined && toWebhookView(await readWebhookState(inbox, wants.webhook))),
    ...buildRotationView(subscriber),
  };
}

export function buildRotationView(subscriber: Subscriber): { previous_secret_expires_at?: string } {
  const [previous] = listPreviousSecrets(subscriber, Date.now());
  return previous === undefined ? {} : { previous_secret_expires_at: toIsoTime(previous.expiresAtMs) };
}

async function buildBacklogView(bus: Pick<Bus, 'readStreamBounds'>, { backlog }: InboxProgress) {
  let waiting = 0;
  const expiriesMs: number[] = [];
  for (const source of SOURCE_STREAMS) {
    const ranges = (backlog[source] ?? []).filter(({ owed }) => owed > 0);
    if (ranges[0] === undefined) continue;
    for (const { owed } of ranges) waiting += owed;
    const { maxAgeMs } = await bus.readStreamBounds(source);
    if (maxAgeMs > 0) expiriesMs.push(ranges[0].sinceMs + maxAgeMs);
  }
  return {
    waiting_in_streams: waiting,
    first_expires_at: expiriesMs.length > 0 ? toIsoTime(Math.min(...expiriesMs)) : undefined,
  };
}

function toWebhookView(state: WebhookState) {
  const formatTime = (ms: number | undefined) => (ms === undefined ? undefined : toIsoTime(ms));
  return {
    last_error: state.error?.why,
    last_error_at: formatTime(state.error?.atMs),
    last_success_at: formatTime(state.successMs),
    paused_until: isWebhookPaused(state) ? formatTime(state.pausedUntilMs) : undefined,
  };
}
