import type { Fitness } from '@colonnade/service-kit/fitness';
import type { Subscription } from '@nats-io/transport-node';

type Joined = Pick<Subscription, 'closed' | 'drain'>;
export type Standing = Pick<Fitness, 'standsDown' | 'nextChange'>;

/**
 * Leaves a queue group for as long as the process stands down. Draining lets it answer the requests that are already on
 * their way. The micro library stops a whole service when a subscription ends, so it gets a stand-in.
 */
export function subscribeWhileFit(
  subscribe: () => Joined,
  fitness: Standing | undefined,
  isOpen: () => boolean,
): Joined {
  if (fitness === undefined) return subscribe();
  const ended = Promise.withResolvers<void>();
  let current: Joined | undefined;
  let leaving: Promise<unknown> = Promise.resolve();
  let isDrained = false;
  const leave = (): void => {
    // Draining fails only if the subscription or the connection has already ended.
    leaving = Promise.allSettled([leaving, current?.drain()]);
    current = undefined;
  };
  const follow = (): void => {
    if (isDrained || !isOpen()) return;
    if (fitness.standsDown()) leave();
    else current = subscribe();
    fitness.nextChange().addEventListener('abort', follow);
  };
  follow();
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
