import type { FitnessMonitor } from '@colonnade/service-kit/fitness';
import type { Subscription } from '@nats-io/transport-node';

type DrainableSubscription = Pick<Subscription, 'closed' | 'drain'>;
export type FitnessStatus = Pick<FitnessMonitor, 'isStandingDown' | 'nextChange'>;

/** Stands down whenever any of the statuses does. */
export function combineFitness(statuses: readonly FitnessStatus[]): FitnessStatus {
  return {
    isStandingDown: () => statuses.some((status) => status.isStandingDown()),
    nextChange: () => AbortSignal.any(statuses.map((status) => status.nextChange())),
  };
}

/**
 * Leaves a queue group for as long as the process stands down. Draining lets it answer the requests that are already on
 * their way. The micro library stops a whole service when a subscription ends, so it gets a stand-in.
 */
export function subscribeWhileHealthy(
  subscribe: () => DrainableSubscription,
  fitness: FitnessStatus | undefined,
  isOpen: () => boolean,
): DrainableSubscription {
  if (fitness === undefined) return subscribe();
  const ended = Promise.withResolvers<void>();
  let current: DrainableSubscription | undefined;
  let leaving: Promise<unknown> = Promise.resolve();
  let isDrained = false;
  const leave = (): void => {
    // Draining fails only if the subscription or the connection has already ended.
    leaving = Promise.allSettled([leaving, current?.drain()]);
    current = undefined;
  };
  const syncSubscription = (): void => {
    if (isDrained || !isOpen()) return;
    if (fitness.isStandingDown()) leave();
    else current ??= subscribe();
    fitness.nextChange().addEventListener('abort', syncSubscription);
  };
  syncSubscription();
  return {
    closed: ended.promise,
    async drain() {
      isDrained = true;
      leave();
      await leaving;
      ended.resolve();
    },
  };
}
