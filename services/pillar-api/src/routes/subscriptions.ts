import type { Inbox, StoredMessage } from '@colonnade/bus';
import { ColonnadeError } from '@colonnade/contracts';
import type { OutsideServiceRecord } from '@colonnade/estate-store';
import { getCallingService } from '../auth/calling-service.ts';
import { createPermissionFilter } from '../auth/rights.ts';
import { type HandlerInput, implement, type Route } from '../http/route.ts';
import { buildEventViews } from '../service-events/event-views.ts';
import { readDeadLetterPage } from '../subscriptions/dead-letter-page.ts';
import { readFailedEvents } from '../subscriptions/failed-events.ts';
import { type Subscriber, serializeSubscriber, toSubscriber } from '../subscriptions/subscriber.ts';
import { requireSubscriptionTeam } from '../subscriptions/team-rights.ts';
import { buildRotationView, buildSubscriptionView } from '../subscriptions/view.ts';
import { checkUnmatchedPatterns, toWarningsField } from '../subscriptions/warnings.ts';
import { rotateWebhookSecret } from '../subscriptions/webhook-secret.ts';
import { resumeWebhook } from '../subscriptions/webhook-state.ts';
import type { RouteDeps } from './deps.ts';
import { createServiceHandlers } from './services.ts';

type DeadLetterSelection = {
  up_to?: number | undefined;
  number?: number | undefined;
  type?: string | undefined;
  retrying?: boolean | undefined;
};

/** @throws ColonnadeError `not_found` if the service has no subscription */
export function requireSubscriber(service: Omit<OutsideServiceRecord, 'tick'>): Subscriber {
  const subscriber = toSubscriber(service);
  if (subscriber !== undefined) return subscriber;
  throw new ColonnadeError(
    'not_found',
    'the service has no subscription; create it with "colonnade subscription set"',
  );
}

/** Routes for subscriptions, which define the events that each service receives. */
export function subscriptionRoutes({ estate, bus, subscriptions, config }: RouteDeps): readonly Route[] {
  const services = createServiceHandlers(estate);
  const readView = (subscriber: Subscriber, { resumes = false } = {}) =>
    subscriptions.withInbox(subscriber, async (inbox) => {
      const { webhook } = subscriber.wants;
      if (resumes && webhook !== undefined) await resumeWebhook(inbox, webhook);
      return await buildSubscriptionView(bus, subscriber, inbox, config.inboxEvents);
    });
  return [
    implement('PUT /services/:id/subscription', async (input) => {
      const { tick: expect, ...before } = await services.findToChange(input);
      const { access } = input.principal;
      const previous = toSubscriber(before);
      const team = requireSubscriptionTeam(access, before.id, input.body, previous);
      const canRead = await createPermissionFilter(input.principal, 'estate:read');
      // The patterns that an admin chose may name services that this caller can't see.
      const patternWarnings =
        team === undefined && !access.estateWide.has('estate:read')
          ? []
          : await checkUnmatchedPatterns(estate.store, input.body, { canRead, team });
      const options = { previous, team, since: input.query.since };
      const { subscription, warnings } = await subscriptions.plan(input.body, options);
      const record = { ...before, subscription };
      await estate.write({
        by: input.principal.sub,
        mutations: [{ kind: 'service.put', expect, record }],
        events: [],
      });
      const view = await readView(requireSubscriber(record), { resumes: true }).catch((cause) => {
        throw new ColonnadeError(
          'bus_unavailable',
          'the subscription is saved, but the exchange does not answer',
          { cause, reason: 'exchange_down' },
        );
      });
      return { body: { ...view, ...toWarningsField([...patternWarnings, ...warnings]) } };
    }),
    implement('GET /services/:id/subscription', async (input) => ({
      body: await readView(requireSubscriber(await services.find(input))),
    })),
    implement(
      'DELETE /services/:id/subscription',
      services.remove(async (before) => {
        requireSubscriber(before);
        const { tick: expect, subscription: _, ...record } = before;
        return { door: 'settings', mutations: [{ kind: 'service.put', expect, record }], events: [] };
      }),
    ),
    implement('POST /services/:id/webhook-secret', async (input) => ({
      body: { secret: subscriptions.getWebhookSecret(requireSubscriber(await services.find(input))) },
    })),
    implement('POST /services/:id/webhook-secret/rotate', async (input) => {
      const { tick: expect, ...before } = await services.findToChange(input);
      const subscriber = requireSubscriber(before);
      if (subscriber.wants.webhook === undefined)
        throw new ColonnadeError(
          'conflict',
          `the subscription of ${before.id} has no webhook, so there is no secret to rotate. To add one, repeat your "colonnade subscription set" command with --webhook`,
        );
      const rotated = rotateWebhookSecret(subscriber, Date.now());
      const secret = subscriptions.getWebhookSecret(rotated);
      const record = { ...before, subscription: serializeSubscriber(rotated) };
      const mutations = [{ kind: 'service.put', expect, record }] as const;
      await estate.write({ by: input.principal.sub, mutations, events: [] });
      return { body: { secret, ...buildRotationView(rotated) } };
    }),
  ];
}

/** Routes for the events that a subscriber failed to accept. */
export function deadLetterRoutes({ estate, subscriptions }: RouteDeps): readonly Route[] {
  const services = createServiceHandlers(estate);
  const createDeadLetterHandler =
    (action: 'replay' | 'discard') =>
    async (input: HandlerInput<{ id: string }, unknown, DeadLetterSelection | undefined>) =>
      subscriptions.withInbox(requireSubscriber(await services.find(input)), async (inbox) => {
        const { number, type, retrying, up_to: upTo } = input.body ?? {};
        const letters =
          number === undefined
            ? readFailedEvents(inbox, 'dead', type, upTo)
            : [await readDeadLetter(inbox, number)];
        // These go first, because they may become dead letters meanwhile.
        const retryingCount = retrying
          ? await applyToAll(readFailedEvents(inbox, 'retrying', type), inbox.discardRetrying)
          : 0;
        return { body: { count: retryingCount + (await applyToAll(letters, inbox[action])) } };
      });
  return [
    implement('GET /services/:id/dead-letters', async (input) =>
      subscriptions.withInbox(requireSubscriber(await services.find(input)), async (inbox) => {
        const { messages, nextSeq } = await readDeadLetterPage(inbox, input.query);
        const isRecipient = getCallingService(input.principal) !== undefined;
        return {
          body: {
            items: await buildEventViews(estate.store, messages, { isRecipient }),
            next_cursor: nextSeq?.toString() ?? null,
            // Counted last, so that it covers every letter up to the newest one in `items`.
            total: (await inbox.readUsage()).dead,
          },
        };
      }),
    ),
    implement('POST /services/:id/dead-letters/replay', createDeadLetterHandler('replay')),
    implement('POST /services/:id/dead-letters/discard', createDeadLetterHandler('discard')),
  ];
}

/** @returns the number of events */
async function applyToAll(
  pages: AsyncIterable<StoredMessage[]> | StoredMessage[][],
  apply: (event: StoredMessage) => Promise<void>,
): Promise<number> {
  let count = 0;
  for await (const page of pages) {
    await Promise.all(page.map(apply));
    count += page.length;
  }
  return count;
}

async function readDeadLetter(inbox: Inbox, number: number): Promise<StoredMessage[]> {
  const page = await inbox.readDeadLetters(number - 1, 1);
  if (page[0]?.seq === number) return page;
  throw new ColonnadeError('not_found', 'the subscriber has no dead letter with this number');
}
