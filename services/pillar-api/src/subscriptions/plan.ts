import { randomUUID } from 'node:crypto';
import type { Bus } from '@colonnade/bus';
import { ColonnadeError, type Subscription } from '@colonnade/contracts';
import { findStart } from './start.ts';
import { type Subscriber, serializeSubscriber } from './subscriber.ts';

export type SubscriptionPlanOptions = { previous?: Subscriber | undefined; since?: string | undefined };
/** `subscription` is the text to store. */
export type SubscriptionPlan = { subscription: string; warnings: string[] };

/**
 * Plans a new subscription, or a change, which keeps the inbox.
 * @throws ColonnadeError `conflict`, `unprocessable`, `bus_unavailable`
 */
export async function planSubscription(
  bus: Pick<Bus, 'readStream' | 'readStreamBounds'>,
  wants: Subscription,
  { previous, since }: SubscriptionPlanOptions,
): Promise<SubscriptionPlan> {
  if (previous === undefined) {
    const { start, warnings } = await findStart(bus, wants, since);
    const replayUntilMs = since === undefined ? undefined : Date.now();
    return { subscription: serializeSubscriber({ id: randomUUID(), wants, start, replayUntilMs }), warnings };
  }
  if (since === undefined) return planChange(previous, wants);
  throw new ColonnadeError(
    'conflict',
    `since: ${previous.service} already has a subscription, and only a new one can start from an earlier time. To change it, leave the time out. To start over, run "colonnade subscription delete ${previous.service}", which also discards its waiting events, dead letters and webhook secret`,
    { field: 'since' },
  );
}

function planChange(previous: Subscriber, wants: Subscription): SubscriptionPlan {
  if (wants.webhook === previous.wants.webhook)
    return { subscription: serializeSubscriber({ ...previous, wants }), warnings: [] };
  // The salt stays, so that returning to an earlier URL cannot revive a secret that was rotated away.
  const rotation = previous.rotation && { ...previous.rotation, previous: [] };
  const isMoved = wants.webhook !== undefined && previous.wants.webhook !== undefined;
  const warning = `the new URL changes the webhook's secret, so give the receiver the one from "colonnade subscription secret ${previous.service}". Events that it rejects until then are retried`;
  return {
    subscription: serializeSubscriber({ ...previous, wants, rotation }),
    warnings: isMoved ? [warning] : [],
  };
}
