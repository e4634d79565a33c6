import type { ApiClient } from '@colonnade/api-client';
import { ColonnadeError } from '@colonnade/contracts';
import type { Value, ValueObject } from '@colonnade/value';
import { apiCommand } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { EXIT, usageError } from '../errors.ts';
import type { Session } from '../session.ts';
import { asList, asObject, LIMIT_OPTION, show, showList, textOf } from '../terminal/answers.ts';

const args = { event: { help: 'name of the folder, such as node-post-acceptance' } } as const;
const options = {
  set: { value: 'NAME=VALUE', repeat: true, help: 'a variable of the event; repeatable' },
  master: { value: 'ID', help: 'with --minion: fill in what is known of this minion' },
  minion: { value: 'ID', help: 'with --master: fill in what is known of this minion' },
} as const;

/** Executables that run for events. */
export const HOOKS = [
  apiCommand('hooks history', {
    group: 'executables that run for events',
    summary: 'list runs of hooks, the newest first',
    options: { event: { value: 'NAME', orArgument: true, help: 'only of this event' } },
    examples: [
      ['hooks history --limit 20', 'the last ones'],
      ['hooks history --event node-pre-deletion', 'of one event'],
    ],
    calls: 'GET /hooks/runs',
    columns: { BEGAN: 'begun_at', EVENT: 'event', STATUS: 'status', HOOKS: resultsText, SUBJECT: 'subject' },
  }),
  defineCommand({
    path: 'hooks list',
    summary: 'list the events that have hooks, and the hooks of each in the order they run',
    args: { event: { help: 'show only this event, with its variables and timeouts', optional: true } },
    options: LIMIT_OPTION,
    examples: [
      ['hooks list', 'all events'],
      ['hooks list policy-generation-node-ready', 'one event, with the variables of its hooks'],
      ["hooks list --json | jq '.items[] | select(.hooks != []) | .event'", 'the events that have hooks'],
    ],
    async run(session, given) {
      if (given.args.event !== undefined)
        return await show(session, await hookFolder(session.api(), given.args.event), folderFields);
      await showList(session, '/hooks', given.options, {
        EVENT: 'event',
        'CAN STOP IT': ({ veto }) => (veto === true ? 'yes' : 'no'),
        HOOKS: ({ fault, hooks }) => textOf(fault ?? namesIn(hooks)),
        IGNORED: ({ ignored }) => textOf(namesIn(ignored)),
      });
    },
  }),
  defineCommand({
    path: 'hooks run',
    summary: 'run the hooks of an event by hand',
    details:
      'The hooks run on the host of hook-runner, and appear in the history and the audit log. The event itself does not happen: no minion is deleted, and no generation begins. The shipped hook of policy-generation-finished and -failed refreshes the minions of the last generation. Hooks that take over a minute continue in the background: see "hooks history".',
    args,
    options,
    examples: [
      [
        'hooks run node-post-acceptance --master salt-east --minion shop-1.example',
        'as if it were accepted now',
      ],
      [
        'hooks run policy-generation-node-ready --master salt-east --minion shop-1.example',
        'with the minion’s current policies',
      ],
    ],
    async run(session, given) {
      const run = await askToRun(session, given, {});
      await show(session, run, runFields);
      return run.status === 'error' ? EXIT.differs : EXIT.ok;
    },
  }),
  defineCommand({
    path: 'hooks test',
    summary: 'show which hooks would run for an event, with their variables',
    details:
      'A missing or unknown variable is an error, as for "hooks run". Both warn of hooks that use a RUDDER_ variable which the event lacks, or that other users can change.',
    args,
    options,
    examples: [
      ['hooks test node-post-acceptance --master salt-east --minion shop-1.example', 'for a minion'],
      [
        'hooks test node-inventory-received-failed --set RUDDER_INVENTORY_PATH=/srv/x.json',
        'with a variable',
      ],
    ],
    async run(session, given) {
      await show(session, await askToRun(session, given, { dry_run: true }), trialFields);
    },
  }),
];

type Asked = {
  args: { event: string };
  options: { set: readonly string[]; master: string | undefined; minion: string | undefined };
};

async function askToRun(session: Session, asked: Asked, more: ValueObject): Promise<ValueObject> {
  const given = givenParameters(asked);
  const folder = await hookFolder(session.api(), asked.args.event);
  for (const { name, faults } of asList(folder.hooks).map(asObject)) {
    for (const fault of asList(faults)) session.out.note(`warning: ${textOf(name)}: ${textOf(fault)}`);
  }
  const parameters = { ...(await knownParameters(session.api(), folder, asked)), ...given };
  const path = `/hooks/${encodeURIComponent(asked.args.event)}/run`;
  return asObject((await session.api().call('POST', path, { parameters, ...more })).value);
}

function namesIn(list: Value | undefined): Value[] {
  return asList(list).map((one) => asObject(one).name ?? null);
}

function resultsText({ results, not_run, fault }: ValueObject): string {
  const all = asList(results).map((one) => {
    const { hook, status, reason, message, slow, duration_ms } = asObject(one);
    const late = slow === true ? `, slow: ${textOf(duration_ms)} ms` : '';
    if (status === 'ok') return `${textOf(hook)}${late}`;
    const said = typeof message === 'string' ? message.slice(message.lastIndexOf('\n') + 1) : '';
    const why = [textOf(status), textOf(reason), ...(said === '' ? [] : [said])].join(': ');
    return `${textOf(hook)}${late} (${why})`;
  });
  const skipped = asList(not_run).map((hook) => `${textOf(hook)} (not run)`);
  return textOf([...all, ...skipped, ...(fault === undefined ? [] : [fault])]);
}

function folderFields(folder: ValueObject): (readonly [string, string])[] {
  const { event, when, veto, parameters, hooks, ignored, fault } = folder;
  const named = (mark: string, list: Value | undefined, field: string) =>
    asList(list).map(
      (one) => [`${mark}${textOf(asObject(one).name)}`, textOf(asObject(one)[field])] as const,
    );
  return [
    ['event', textOf(event)],
    ['run', textOf(when)],
    ['can stop it', veto === true ? 'yes' : 'no'],
    ...(fault === undefined ? [] : ([['fault', textOf(fault)]] as const)),
    ...asList(hooks).map((one) => {
      const { name, warn_ms, kill_ms, faults, fault: why } = asObject(one);
      const times = `warning after ${textOf(warn_ms)} ms, killed after ${textOf(kill_ms)} ms`;
      const notes = [...asList(faults), ...(why === undefined ? [] : [why])].map(textOf).join('; ');
      return [`hook ${textOf(name)}`, notes === '' ? times : `${times}; ${notes}`] as const;
    }),
    ...named('ignored ', ignored, 'why'),
    ...named('', parameters, 'meaning'),
  ];
}

function runFields({ run, status, results, not_run, fault }: ValueObject): (readonly [string, string])[] {
  return [
    ['run', textOf(run)],
    ['status', textOf(status)],
    ...asList(results).map((one) => {
      const { hook, status: became, reason, duration_ms, message } = asObject(one);
      const said = message === '' ? '' : `: ${textOf(message)}`;
      const what = `${textOf(became)}, ${textOf(reason)}, ${textOf(duration_ms)} ms${said}`;
      return [`hook ${textOf(hook)}`, what] as const;
    }),
    ['not run', textOf(not_run)],
    ...(fault === undefined ? [] : ([['fault', textOf(fault)]] as const)),
  ];
}

function trialFields({ folder, not_run, environment }: ValueObject): (readonly [string, string])[] {
  const variables = Object.entries(asObject(environment)).sort(([a], [b]) => (a < b ? -1 : 1));
  return [
    ['folder', textOf(folder)],
    ['would run', textOf(not_run)],
    ...variables.map(([name, value]) => [name, textOf(value)] as const),
  ];
}

/** The variables of `--set`. @throws ColonnadeError `misconfigured` */
function givenParameters({ options: { set, master, minion } }: Asked): Record<string, string> {
  if ((master === undefined) !== (minion === undefined))
    throw usageError('--minion and --master go together');
  return Object.fromEntries(set.map(parseSetting));
}

/** The event's variables that follow from the minion and the time. @throws ColonnadeError `not_found` */
async function knownParameters(api: ApiClient, { parameters }: ValueObject, asked: Asked) {
  const { master, minion } = asked.options;
  const names = new Set(namesIn(parameters));
  const now = new Date().toISOString();
  const known: Record<string, string> = {
    RUDDER_GENERATION_DATETIME: now,
    RUDDER_END_GENERATION_DATETIME: now,
    COLONNADE_EVENT_ID: 'by-hand',
    COLONNADE_EVENT_TIME: now,
    COLONNADE_EVENT_CLOCK: '',
    ...(master === undefined || minion === undefined ? {} : await minionParameters(api, master, minion)),
  };
  return Object.fromEntries(Object.entries(known).filter(([name]) => names.has(name)));
}

function parseSetting(text: string): [string, string] {
  const at = text.indexOf('=');
  if (at < 1) throw usageError(`--set: "${text}" is not NAME=VALUE`);
  return [text.slice(0, at), text.slice(at + 1)];
}

/** One event of `GET /hooks`. @throws ColonnadeError `not_found` */
async function hookFolder(api: ApiClient, event: string): Promise<ValueObject> {
  const { value } = await api.call('GET', '/hooks?limit=500');
  const found = asList(asObject(value).items).map(asObject);
  const one = found.find((folder) => folder.event === event);
  if (one !== undefined) return one;
  const names = found.map((folder) => String(folder.event)).join(', ');
  throw new ColonnadeError('not_found', `there are no hooks of the event ${event}; there are: ${names}`);
}

/** As hook-runner itself would tell a hook of it. */
async function minionParameters(api: ApiClient, master: string, id: string): Promise<Record<string, string>> {
  const path = `/masters/${encodeURIComponent(master)}/minions/${encodeURIComponent(id)}`;
  await api.call('GET', path);
  const answer = await api.send('GET', `${path}/inventory`);
  const facts = answer.status === 200 ? asObject(asObject(answer.value).facts) : {};
  const os = asObject(facts.os);
  const text = (value: unknown) => (typeof value === 'string' ? value : '');
  const list = (value: Value | undefined, by: string) => asList(value).map(text).join(by);
  return {
    RUDDER_NODE_ID: id,
    RUDDER_NODE_HOSTNAME: text(facts.hostname) || id,
    RUDDER_NODE_POLICY_SERVER_ID: master,
    RUDDER_AGENT_TYPE: text(facts.agent_type) || 'salt',
    RUDDER_NODE_OS_NAME: text(os.name),
    RUDDER_NODE_OS_VERSION: text(os.version),
    RUDDER_NODE_OS_SP: text(os.service_pack),
    RUDDER_NODE_OS_STRING: text(os.string),
    RUDDER_NODE_IPS: list(facts.ips, ' '),
    RUDDER_NODE_ROLES: list(facts.roles, ','),
  };
}
