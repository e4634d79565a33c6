import type { OperationBody } from '@colonnade/api-client';
import { defineApiCommand } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { describeEventDeliveryStatus, describeSubscription } from '../descriptions/services.ts';
import { usageError } from '../errors.ts';
import type { Session } from '../session.ts';
import { describeListChange } from '../terminal/losses.ts';
import {
  omitUndefined,
  parseIntegerOption,
  parseTimeOption,
  TIME_RANGE_OPTIONS,
  toOptionalList,
} from '../terminal/option-values.ts';
import {
  type CursorPageRequest,
  getAllFields,
  LIMIT_OPTION,
  showPages,
  showResult,
  showResultWithWarnings,
} from '../terminal/results.ts';
import { showEvents } from './event-lists.ts';
import { countBacklog, fetchServicePage, readSubscriptions } from './subscribers.ts';

const args = { service: { help: 'the subscribing service' } } as const;

const DEAD_LETTER_OPTIONS = {
  number: { value: 'N', help: 'only this dead letter, as shown by "events dead --subscriber"' },
  type: { value: 'TYPE', help: 'only events of this type; write SERVICE:TYPE for one service’s' },
} as const;
const buildDeadLetterBody = ({
  options: { number, type },
}: {
  options: Record<'number' | 'type', string | undefined>;
}) => ({
  number:
    number === undefined
      ? undefined
      : BigInt(parseIntegerOption('number', number, 1, Number.MAX_SAFE_INTEGER)),
  type,
});

/** A misspelled type is not an error, because a script can't know whether any such event has failed. */
async function printDeadLetterCount(
  session: Session,
  response: { count: bigint },
  {
    args: { service },
    options: { type },
  }: { args: { service: string }; options: { type: string | undefined } },
): Promise<void> {
  await showResult(session, response, getAllFields);
  if (type === undefined || response.count > 0) return;
  const problem = session.isHumanReadable ? '' : `found no dead letters with the type ${type}; `;
  session.out.note(`${problem}check the spelling with "colonnade events dead --subscriber ${service}"`);
}

function printSecret(session: Session, response: { secret: string }): Promise<void> {
  return session.out.isTerminal || session.json || session.csv
    ? showResult(session, response, getAllFields)
    : session.out.line(response.secret);
}

/** Lists a subscription's settings as they are written on the command line. */
function listSettings({ events, webhook, scope }: OperationBody<'PUT /services/:id/subscription'>): string[] {
  const options = {
    webhook,
    collection: scope?.collections,
    'name-prefix': scope?.name_prefixes,
    'target-type': scope?.tgt_types,
  };
  const words = Object.entries(options).flatMap(([name, values = []]) =>
    [values].flat().map((value) => `--${name} ${value}`),
  );
  return [...events, ...words];
}

export const EVENT_COMMANDS = [
  defineCommand({
    path: 'events list',
    group: 'publish, receive and list events, and retry failed ones',
    summary: 'list stored events from up to seven days ago, oldest first',
    details:
      'With --json, each event includes its data, unless one of its service’s schemas marks a field as writeOnly.',
    args: {
      pattern: {
        help: "TYPE for Colonnade's events, or SERVICE:TYPE (default: the events of all services)",
        optional: true,
      },
    },
    options: { since: TIME_RANGE_OPTIONS.since, ...LIMIT_OPTION },
    examples: [
      ['events list "shop:*"', 'what one service has published'],
      ['events list "pillar.*" --since 1h', 'recent pillar changes'],
    ],
    calls: 'GET /events',
    run(session, { args: { pattern }, options: { since, limit } }) {
      const query = { match: pattern, since: parseTimeOption('since', since, Date.now()) };
      return showEvents(session, 'GET /events', { query, limit });
    },
  }),
  defineApiCommand('events replay', {
    summary: "redeliver a subscriber's dead letters",
    args,
    options: DEAD_LETTER_OPTIONS,
    examples: [
      ['events replay billing', 'all of them'],
      ['events replay billing --type shop:order.placed', 'those of one type'],
    ],
    calls: 'POST /services/:id/dead-letters/replay',
    body: buildDeadLetterBody,
    print: printDeadLetterCount,
  }),
  defineApiCommand('events retry-hooks', {
    summary: "rerun the failed hooks for a service's event",
    args: { number: { help: 'event number, as shown by "events dead" or "events list"' } },
    examples: [['events retry-hooks 17', 'after you have fixed the hook']],
    calls: 'POST /events/:number/retry-hooks',
    async print(session, _, { args: { number } }) {
      await showResult(session, { number }, getAllFields);
      if (!session.isHumanReadable)
        session.out.note(
          'the hooks are queued; see "colonnade hooks history external-event" for the results',
        );
    },
  }),
  defineApiCommand('events discard', {
    summary: "delete a subscriber's dead letters",
    args,
    options: {
      ...DEAD_LETTER_OPTIONS,
      retrying: { help: 'with --type, also delete the events that were delivered but not acknowledged' },
    },
    examples: [
      ['events discard billing --number 17 --yes', 'one of them, without asking'],
      ['events discard billing --type shop:order.placed --retrying', 'give up on a type that keeps failing'],
    ],
    confirmation: ({ service }, _, { retrying }) =>
      `delete dead letters${retrying ? ' and retrying events' : ''} of ${service}`,
    calls: 'POST /services/:id/dead-letters/discard',
    body: (input) => ({ ...buildDeadLetterBody(input), retrying: input.options.retrying || undefined }),
    print: printDeadLetterCount,
  }),
  defineApiCommand('subscription set', {
    group: 'choose which events one of your services receives',
    summary: 'set which events a service receives',
    details:
      'Replaces the patterns. Each option that you give replaces its earlier values, and one that you omit is unchanged. Events already in the inbox are kept, and a paused webhook is resumed. A new URL gets a new secret.',
    args: {
      ...args,
      pattern: { help: "TYPE for Colonnade's events, or SERVICE:TYPE; a type can end in *", repeat: true },
    },
    options: {
      webhook: { value: 'URL', help: 'push the events to this URL' },
      since: {
        value: 'TIME',
        help: 'start a new subscription with the stored events from this time on: 8h, 7d, 2026-12-24 or RFC 3339',
      },
      collection: {
        value: 'ID',
        repeat: true,
        help: "scope: only Colonnade's events about this collection and its descendants",
      },
      'name-prefix': { value: 'TEXT', repeat: true, help: 'scope: only pillars with this name prefix' },
      'target-type': {
        value: 'TYPE',
        repeat: true,
        help: 'scope: only root, collection, minion, task or task_tpl',
      },
      'clear-scope': { help: 'remove the scope, apart from the options that you give with this one' },
      'clear-webhook': { help: 'stop pushing the events, so that the service pulls them' },
    },
    examples: [
      [
        'subscription set billing "shop:order.*" generation.finished',
        'events from a service and from Colonnade',
      ],
      [
        'subscription set cmdb "pillar.*" --collection web --webhook https://cmdb.example/events',
        'push events about part of the estate',
      ],
    ],
    calls: 'PUT /services/:id/subscription',
    query: ({ options: { since } }) => ({ since: parseTimeOption('since', since, Date.now()) }),
    print: showResultWithWarnings,
    keep({ subscription }, { options }, { events, webhook, scope }) {
      const keptScope = options['clear-scope'] ? undefined : subscription?.scope;
      return {
        events,
        webhook: webhook ?? (options['clear-webhook'] ? undefined : subscription?.webhook),
        scope: keptScope === undefined ? scope : { ...keptScope, ...scope },
      };
    },
    effect: ({ subscription }, { args: { service } }, body) =>
      subscription &&
      describeListChange([service, 'settings'], listSettings(subscription), listSettings(body)),
    body({ args: { pattern }, options }) {
      if (options['clear-webhook'] && options.webhook !== undefined)
        throw usageError('use either --webhook or --clear-webhook, not both');
      const scope = omitUndefined({
        collections: toOptionalList(options.collection),
        name_prefixes: toOptionalList(options['name-prefix']),
        tgt_types: toOptionalList(options['target-type']),
      });
      return {
        events: [...pattern],
        webhook: options.webhook,
        scope: Object.keys(scope).length === 0 ? undefined : scope,
      };
    },
  }),
  defineApiCommand('subscription get', {
    summary: 'show what a service receives and how many events are waiting',
    args,
    examples: [['subscription get billing', 'one subscription']],
    calls: 'GET /services/:id/subscription',
    print: (session, response, { args: { service } }) =>
      showResult(session, response, getAllFields, () => describeSubscription(service, response)),
  }),
  defineCommand({
    path: 'subscription list',
    summary: 'list the subscribers, with their backlogs and dead letters',
    details:
      'The backlog counts the events that are waiting, and those that were delivered but not yet acknowledged.',
    options: LIMIT_OPTION,
    examples: [['subscription list', 'all of them']],
    run(session, { options: { limit } }) {
      const read = async (pageRequest: CursorPageRequest) => {
        const { items, next_cursor } = await fetchServicePage(session, pageRequest);
        const subscriptions = await readSubscriptions(session, items);
        return {
          items: subscriptions.map((subscription) => ({
            ...subscription,
            backlog: countBacklog(subscription),
          })),
          next_cursor,
        };
      };
      return showPages(session, limit, read, {
        SERVICE: 'service',
        RECEIVES: 'events',
        DELIVERY: describeEventDeliveryStatus,
        BACKLOG: { right: 'backlog' },
        'DEAD LETTERS': { right: 'dead_letters' },
      });
    },
  }),
  defineApiCommand('subscription secret', {
    summary: "show the secret that signs the requests to a service's webhook",
    details:
      'The secret changes when you rotate it, when the webhook URL changes, and when you delete and recreate the subscription. Piped or redirected output contains only the secret.',
    args,
    examples: [['subscription secret cmdb', 'for use with a Standard Webhooks library']],
    calls: 'POST /services/:id/webhook-secret',
    print: printSecret,
  }),
  defineApiCommand('subscription rotate-secret', {
    summary: "give a service's webhook a new secret, and show it",
    details:
      'For a day, requests are signed with both secrets, so you can update the receiver without losing an event. Piped or redirected output contains only the new secret.',
    args,
    examples: [['subscription rotate-secret cmdb', 'then give the new secret to the receiver']],
    calls: 'POST /services/:id/webhook-secret/rotate',
    print: printSecret,
  }),
  defineApiCommand('subscription delete', {
    summary: 'delete a subscription, including its waiting events and dead letters',
    details: 'If you subscribe again later, the webhook gets a new secret.',
    args,
    examples: [['subscription delete billing --yes', 'without asking']],
    confirmation: ({ service }) => `delete the subscription of ${service} with its waiting events`,
    calls: 'DELETE /services/:id/subscription',
  }),
];
