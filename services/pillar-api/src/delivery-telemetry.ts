import type { Logger, Metrics } from '@colonnade/service-kit';

export type DeliveryTelemetry = ReturnType<typeof createDeliveryTelemetry>;

export function createDeliveryTelemetry(logger: Logger, metrics: Metrics) {
  const failures = metrics.counter(
    'api_delivery_faults_total',
    'Errors while delivering events to subscribers',
    ['kind'],
  );
  const delivered = metrics.counter('api_events_delivered_total', "Events put into a subscriber's inbox", [
    'subscriber',
  ]);
  const deadLetters = metrics.counter(
    'api_events_dead_total',
    "Events that became a subscriber's dead letters",
    ['subscriber'],
  );
  const terminated = metrics.counter(
    'api_events_terminated_total',
    'Events that a subscriber dropped with `term` over NATS',
    ['subscriber'],
  );
  const groups = metrics.gauge(
    'api_delivery_groups',
    'Groups of subscribers that this process serves, out of eight',
    [],
  );
  const warn = (kind: string, fields: object, text: string, count = 1) => {
    failures.inc({ kind }, count);
    logger.warn(fields, text);
  };
  return {
    countFailure: () => failures.inc({ kind: 'exchange' }),
    failed: (err: unknown, subscriber?: string) =>
      logger.warn({ err, subscriber }, 'cannot deliver events; retrying'),
    flow: metrics.flow,
    gap(subscriber: string, stream: string, missed: number | null) {
      const cause = `they expired or were removed from ${stream} first${missed === null ? ', and the exact number is unknown' : ''}`;
      metrics.flow('inbox', subscriber).recordDrops(missed ?? 1, cause);
      warn('gap', { subscriber, stream, missed }, 'events were lost before they reached an inbox');
    },
    countGroup(): Disposable {
      groups.inc();
      return { [Symbol.dispose]: () => groups.dec() };
    },
    /** Starts a subscriber's series at zero, so that `rate` sees its first event. */
    initSubscriber(subscriber: string) {
      for (const counter of [delivered, deadLetters, terminated]) counter.inc({ subscriber }, 0);
    },
    delivered: (subscriber: string, count: number) => delivered.inc({ subscriber }, count),
    deadLettered(subscriber: string, count: number) {
      deadLetters.inc({ subscriber }, count);
      warn('dead_letter', { subscriber, count }, 'events became dead letters', count);
    },
    terminated: (subscriber: string) => terminated.inc({ subscriber }),
    webhookFailed: (subscriber: string, eventId: string, attempt: number, why: string) =>
      warn('webhook', { subscriber, eventId, attempt, why }, 'a webhook did not accept an event'),
    loginRefused: (user: string, why: string) => logger.info({ user, why }, 'login to the exchange refused'),
  };
}
