import { getStreamCapacityAdvice, SERVICE_EVENTS_STREAM } from '@colonnade/contracts';
import type { HealthCheck } from '../check.ts';

const WARNING_RATIO = 0.1;
/** Only the subscribers that are furthest behind are measured, because each takes several reads. */
const MAX_MEASURED_SUBSCRIBERS = 10;

export const subscriberBacklogCheck: HealthCheck = {
  name: 'filling_subscriber',
  part: 'exchange',
  warnsWhen: `the events that are kept for one subscriber fill ${WARNING_RATIO * 100}% of \`${SERVICE_EVENTS_STREAM}\``,
  async run({ streams, subscribers, unhandled, estimateKeptBytes }) {
    const stream = streams.find(({ name }) => name === SERVICE_EVENTS_STREAM);
    if (stream === undefined || (unhandled?.bytes ?? 0) / stream.maxBytes < WARNING_RATIO) return [];
    const slowestFirst = (subscribers?.positions ?? []).toSorted(
      (a, b) => a.handledUntil() - b.handledUntil(),
    );
    const findings = slowestFirst
      .slice(0, MAX_MEASURED_SUBSCRIBERS)
      .map(async ({ subscriber, handledUntil }) => {
        if (subscriber === undefined) return [];
        const share =
          (await estimateKeptBytes(stream, handledUntil(), subscriber.wants.events)) / stream.maxBytes;
        return share < WARNING_RATIO
          ? []
          : [{ about: subscriber.service, warning: describeBacklog(subscriber.service, share) }];
      });
    return (await Promise.all(findings)).flat();
  },
};

function describeBacklog(service: string, share: number): string {
  return `The subscriber ${service} is behind, and the events kept for it fill about ${Math.round(share * 100)}% of ${SERVICE_EVENTS_STREAM}. Publishers can be refused from 80%. "colonnade subscription get ${service}" shows why it is behind. If it is gone, run "colonnade subscription delete ${service}". ${getStreamCapacityAdvice('service_events')}`;
}
