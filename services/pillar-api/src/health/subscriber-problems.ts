import type { HealthProblem } from '@colonnade/contracts';
import type { PillarApiConfig } from '../config.ts';
import type { Estate } from '../estate/estate.ts';
import type { Subscriptions } from '../subscriptions/exchange.ts';
import { roomIn } from '../subscriptions/feed.ts';
import { readSubscribers } from '../subscriptions/subscriber.ts';

type SubscriberParts = {
  estate: Estate;
  subscriptions: Subscriptions;
  config: Pick<PillarApiConfig, 'exchangeUrl' | 'inboxEvents'>;
};

/** A problem for each subscriber with a full inbox or dead letters. @throws ColonnadeError if the exchange cannot be asked */
export async function findSubscriberProblems({
  estate,
  subscriptions,
  config,
}: SubscriberParts): Promise<HealthProblem[]> {
  if (config.exchangeUrl === undefined) return [];
  await subscriptions.ping();
  const found = Array.from(
    await readSubscribers(estate.store),
    async ([name, subscriber]): Promise<HealthProblem[]> => {
      const fill = await subscriptions.withInbox(subscriber, (inbox) => inbox.readFill());
      if (roomIn(fill, config.inboxEvents) === 0) {
        const detail = `Further events wait until they expire. "colonnade subscription get ${name}" shows what fills it.`;
        return [{ kind: 'stream', urgency: 'now', title: `The inbox of ${name} is full`, detail }];
      }
      const detail = `"colonnade events dead --subscriber ${name}" lists them. Replay or discard them.`;
      return fill.dead === 0
        ? []
        : [{ kind: 'stream', urgency: 'soon', title: `The subscriber ${name} has dead letters`, detail }];
    },
  );
  return (await Promise.all(found)).flat();
}
