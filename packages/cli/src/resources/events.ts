import { canonicalText } from '@colonnade/value';
import { apiCommand } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { allFields, LIMIT_OPTION, show, showWarned } from '../terminal/answers.ts';
import { listChange } from '../terminal/losses.ts';
import { countOf, given, listIfGiven, TIME_OPTIONS, timeOf } from '../terminal/option-values.ts';
import { EVENT_COLUMNS, showEvents } from './event-lists.ts';

const args = { service: { help: 'the subscribing service' } } as const;

const ONE_LETTER = {
  number: { value: 'N', help: 'only this dead letter, as "events dead --subscriber" shows it' },
} as const;
const letterBody = ({ options: { number } }: { options: { number: string | undefined } }) => ({
  number: number === undefined ? undefined : BigInt(countOf('number', number)),
});

/** Events, and the services that receive them. */
export const EVENTS = [
  defineCommand({
    path: 'events list',
    group: 'publish, receive and list events, and retry failed ones',
    summary: 'list the stored events of up to seven days, oldest first',
    details:
      'With --json, each event has its data, unless a schema of its service marks a field as writeOnly.',
    args: {
      pattern: {
        help: "TYPE for Colonnade's events, or SERVICE:TYPE (default: the events of all services)",
        optional: true,
      },
    },
    options: { since: TIME_OPTIONS.since, ...LIMIT_OPTION },
    examples: [
      ['events list "shop:*"', 'what one service has published'],
      ['events list "pillar.*" --since 1h', 'recent changes of pillars'],
    ],
    calls: 'GET /events',
    run(session, { args: { pattern }, options: { since, limit } }) {
      const query = { match: pattern, since: timeOf('--since', since, Date.now()) };
      return showEvents(session, 'GET /events', { query, limit }, EVENT_COLUMNS);
    },
  }),
  apiCommand('events replay', {
    summary: "deliver a subscriber's dead letters again",
    args,
    options: ONE_LETTER,
    examples: [['events replay billing', 'all of them']],
    calls: 'POST /services/:id/dead-letters/replay',
    body: letterBody,
  }),
  apiCommand('events retry-hooks', {
    summary: "run the failed hooks of a service's event again",
    args: { number: { help: 'number of the event, as "events dead" or "events list" shows it' } },
    examples: [['events retry-hooks 17', 'after you have fixed the hook']],
    calls: 'POST /events/:number/retry-hooks',
    async shows(session, _, { args: { number } }) {
      await show(session, { number }, allFields);
      session.out.note('the hooks are queued; "colonnade hooks history external-event" shows how they end');
    },
  }),
  apiCommand('events discard', {
    summary: "delete a subscriber's dead letters",
    args,
    options: ONE_LETTER,
    examples: [['events discard billing --number 17 --yes', 'one of them, without asking']],
    asks: ({ service }) => `delete dead letters of ${service}`,
    calls: 'POST /services/:id/dead-letters/discard',
    body: letterBody,
  }),
  apiCommand('subscription set', {
    group: 'choose which events one of your services receives',
    summary: 'set which events a service receives',
    details:
      'It replaces the patterns, the scope and the webhook. Events that are in the inbox stay there. A pause of the webhook ends.',
    args: {
      ...args,
      pattern: { help: "TYPE for Colonnade's events, or SERVICE:TYPE; a type can end in *", repeat: true },
    },
    options: {
      webhook: { value: 'URL', help: 'push the events there' },
      collection: {
        value: 'ID',
        repeat: true,
        help: "scope: only Colonnade's events about this collection and those below it",
      },
      'name-prefix': { value: 'TEXT', repeat: true, help: 'scope: only pillars whose names begin with this' },
      'target-type': {
        value: 'TYPE',
        repeat: true,
        help: 'scope: only root, collection, minion, task or task_tpl',
      },
    },
    examples: [
      ['subscription set billing "shop:order.*" generation.finished', 'events of a service and of Colonnade'],
      [
        'subscription set cmdb "pillar.*" --collection web --webhook https://cmdb.example/events',
        'a part of the estate, pushed',
      ],
    ],
    calls: 'PUT /services/:id/subscription',
    shows: showWarned,
    effect({ subscription }, { args: { service } }, body) {
      const partsOf = ({ events, webhook, scope }: typeof body) =>
        [...events, webhook, scope]
          .filter((one) => one !== undefined)
          .map((one) => (typeof one === 'string' ? one : canonicalText(one)));
      if (!subscription) return undefined;
      return listChange([service, 'settings'], partsOf(subscription), partsOf(body));
    },
    body({ args: { pattern }, options }) {
      const scope = given({
        collections: listIfGiven(options.collection),
        name_prefixes: listIfGiven(options['name-prefix']),
        tgt_types: listIfGiven(options['target-type']),
      });
      return {
        events: [...pattern],
        webhook: options.webhook,
        scope: Object.keys(scope).length === 0 ? undefined : scope,
      };
    },
  }),
  apiCommand('subscription get', {
    summary: 'show what a service receives, and how many events wait for it',
    args,
    examples: [['subscription get billing', 'one subscription']],
    calls: 'GET /services/:id/subscription',
  }),
  apiCommand('subscription secret', {
    summary: "show the secret that signs the requests to a service's webhook",
    details:
      'The secret changes with the URL of the webhook, and when you delete the subscription and set it again. A pipe or a file gets the secret alone.',
    args,
    examples: [['subscription secret cmdb', 'for a library of Standard Webhooks']],
    calls: 'POST /services/:id/webhook-secret',
    shows: (session, answer) =>
      session.out.isTerminal || session.json || session.csv
        ? show(session, answer, allFields)
        : session.out.line(answer.secret),
  }),
  apiCommand('subscription delete', {
    summary: 'end a subscription, and delete its waiting events and dead letters',
    details: 'A later subscription has another secret for its webhook.',
    args,
    examples: [['subscription delete billing --yes', 'without asking']],
    asks: ({ service }) => `delete the subscription of ${service} with its waiting events`,
    calls: 'DELETE /services/:id/subscription',
  }),
];
