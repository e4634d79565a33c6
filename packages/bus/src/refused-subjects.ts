import { setTimeout as sleep } from 'node:timers/promises';
import type { NatsConnection, Subscription, SubscriptionOptions } from '@nats-io/transport-node';
import { isNotPermitted } from './wire-error.ts';

const RETRY_MS = 5000;

/**
 * Subscribes to a subject that the server's configuration may not permit yet, and keeps trying until it does. The micro
 * library stops a whole service when one of its subscriptions ends, so it gets a stand-in that outlives each refusal.
 * @param refusedSubjects contains the subject for as long as the server refuses it
 */
export function subscribeWhenPermitted(
  connection: NatsConnection,
  subject: string,
  options: SubscriptionOptions,
  refusedSubjects: Set<string>,
): Pick<Subscription, 'closed' | 'drain'> {
  const ended = Promise.withResolvers<void>();
  let timer: NodeJS.Timeout | undefined;
  let isDrained = false;
  let current = subscribe();

  function subscribe(): Subscription {
    return connection.subscribe(subject, {
      ...options,
      callback(error, message) {
        if (!isNotPermitted(error)) return options.callback?.(error, message);
        refusedSubjects.add(subject);
        // A retry fails only once the connection is closed or draining. Another refusal comes back to this callback.
        if (!isDrained) timer = setTimeout(() => retry().catch(() => undefined), RETRY_MS).unref();
      },
    });
  }

  async function retry(): Promise<void> {
    const attempt = subscribe();
    current = attempt;
    // A refusal arrives before the answer to the flush. Flushing fails if the connection drops in between.
    const isFlushed = () =>
      connection.flush().then(
        () => true,
        () => false,
      );
    while (!attempt.isClosed() && !(await isFlushed())) await sleep(RETRY_MS, undefined, { ref: false });
    if (!attempt.isClosed()) refusedSubjects.delete(subject);
  }

  return {
    closed: ended.promise,
    async drain() {
      isDrained = true;
      clearTimeout(timer);
      if (!current.isClosed()) await current.drain();
      ended.resolve();
    },
  };
}
