import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Bus } from '@colonnade/bus';
import { ColonnadeError, type Subscription } from '@colonnade/contracts';
import { findStart } from './start.ts';
import { type Subscriber, serializeSubscriber } from './subscriber.ts';

export type SubscriptionPlanOptions = {
  previous?: Subscriber | undefined;
  since?: string | undefined;
  /** Limits the subscription to a team. By default, `findKeptTeam` decides. */
  team?: string | undefined;
};
/** `subscription` is the text to store. */
export type SubscriptionPlan = { subscription: string; warnings: string[] };

/**
 * Plans a new subscription, or a change, which keeps the inbox.
 * @throws ColonnadeError `conflict`, `unprocessable`, `bus_unavailable`
 */
export async function planSubscription(
  bus: Pick<Bus, 'readStream' | 'readStreamBounds'>,
  wants: Subscription,
  { previous, since, team = findKeptTeam(previous, wants) }: SubscriptionPlanOptions,
): Promise<SubscriptionPlan> {
  if (previous === undefined) {
    const { start, warnings } = await findStart(bus, wants, since);
    const replayUntilMs = since === undefined ? undefined : Date.now();
    return {
      subscription: serializeSubscriber({ id: randomUUID(), wants, team, start, replayUntilMs }),
      warnings,
    };
  }
  if (since === undefined) {
    const { subscription, warnings } = planChange({ ...previous, team }, wants);
    return { subscription, warnings: [...warnings, ...describeTeamChange(previous, team)] };
  }
  throw new ColonnadeError(
    'conflict',
    `since: ${previous.service} already has a subscription, and only a new one can start from an earlier time. To change it, leave the time out. To start over, run "colonnade subscription delete ${previous.service}", which also discards its waiting events, dead letters and webhook secret`,
    { field: 'since' },
  );
}

/** Whether a change leaves the patterns and the scope alone. */
export function isSameSelection(previous: Subscription, current: Subscription): boolean {
  const toSelection = ({ events, scope = {} }: Subscription) => [
    new Set(events),
    ...[scope.tgt_types, scope.collections, scope.name_prefixes].map((list) => list && new Set(list)),
  ];
  // An empty scope still leaves out the events that have no target.
  return (
    (previous.scope === undefined) === (current.scope === undefined) &&
    isDeepStrictEqual(toSelection(previous), toSelection(current))
  );
}

/** An admin who only changes or resumes the webhook of a team's subscription doesn't lift its limit. */
export function findKeptTeam(previous: Subscriber | undefined, wants: Subscription): string | undefined {
  return previous !== undefined && isSameSelection(previous.wants, wants) ? previous.team : undefined;
}

function describeTeamChange(previous: Subscriber, team: string | undefined): string[] {
  if (team === previous.team) return [];
  return [
    team === undefined
      ? `the subscription is no longer limited to what team ${previous.team} may read, so ${previous.service} gets every event that matches its patterns and scope`
      : `${previous.service} now gets only what team ${team} may read. Only an admin can widen the subscription again`,
  ];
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
