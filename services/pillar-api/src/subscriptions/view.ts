import type { Bus, Inbox } from '@colonnade/bus';
import { viewTime } from '../estate/view-fields.ts';
import { roomIn } from './inbox-room.ts';
import { type Progress, readProgress } from './position.ts';
import { SOURCES, type Subscriber } from './subscriber.ts';
import { isPaused, readWebhookState, type WebhookState } from './webhook-state.ts';

/**
 * Formats a subscription with the state of its inbox and webhook.
 * @throws any error from the exchange
 */
export async function viewSubscription(
  bus: Pick<Bus, 'readStreamEnds'>,
  subscriber: Subscriber,
  inbox: Inbox,
  inboxEvents: number,
) {
  const { wants } = subscriber;
  const [fill, unacknowledged] = await Promise.all([inbox.readFill(), inbox.countUnacknowledged()]);
  return {
    ...wants,
    waiting: Math.max(0, fill.events - unacknowledged),
    unacknowledged,
    dead_letters: fill.dead,
    is_full: roomIn(fill, inboxEvents) === 0,
    ...(await viewBacklog(bus, await readProgress(inbox, subscriber, fill.incarnation))),
    ...(wants.webhook !== undefined && viewWebhook(await readWebhookState(inbox, wants.webhook))),
  };
}

async function viewBacklog(bus: Pick<Bus, 'readStreamEnds'>, { backlog }: Progress) {
  let waiting = 0;
  const expiriesMs: number[] = [];
  for (const source of SOURCES) {
    const stretches = (backlog[source] ?? []).filter(({ owed }) => owed > 0);
    if (stretches[0] === undefined) continue;
    for (const { owed } of stretches) waiting += owed;
    const { maxAgeMs } = await bus.readStreamEnds(source);
    if (maxAgeMs > 0) expiriesMs.push(stretches[0].sinceMs + maxAgeMs);
  }
  return {
    waiting_in_streams: waiting,
    first_expires_at: expiriesMs.length > 0 ? viewTime(Math.min(...expiriesMs)) : undefined,
  };
}

function viewWebhook(state: WebhookState) {
  const timeOf = (ms: number | undefined) => (ms === undefined ? undefined : viewTime(ms));
  return {
    last_error: state.error?.why,
    last_error_at: timeOf(state.error?.atMs),
    last_success_at: timeOf(state.successMs),
    paused_until: isPaused(state) ? timeOf(state.pausedUntilMs) : undefined,
  };
}
